using System.Text;
using System.Text.Json;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Requests;

/// <summary>
/// Sends a <see cref="Script"/> to the servers. The processes live, no stream stops, the store opens, each request gets its answer, and afterwards every
/// stream can still be used and deleted.
/// </summary>
internal sealed class RequestFuzzer : ITrial
{
    private const int ChunkBytes = 512 * 1024;

    public int RoundsPerSeed => 20;

    public async Task<RoundResult> PlayAsync(Servers servers, Dice dice, RunPlan plan)
    {
        await using var session = new Session(servers, plan.Timeout);
        var findings = session.Findings;
        try
        {
            await session.InsistAsync(new Request(Request.Api + "STREAM.NAMES"));
            foreach (var step in new Script(dice, servers.Count, servers.Setup).Draw())
            {
                await Task.Delay(plan.Pause);
                await TakeAsync(step, session, servers);
            }

            await session.SettleAsync();
            findings.AddRange(await servers.JudgeAsync());
            findings.AddRange(servers.Setup.IsEncrypted ? FindSecrets(servers) : []);
            await new Inspection(session, plan.Timeout).RunAsync();
        }
        catch (FindingException exception)
        {
            findings.Add(exception.Finding);
        }

        // The end of a server explains the requests that it left unanswered.
        var ofServers = await servers.JudgeAsync();
        findings = servers.AreRunning || ofServers.Count == 0 ? [.. ofServers, .. findings] : ofServers;
        var exchanges = session.History.OfType<Exchange>().ToList();
        findings.AddRange(exchanges.Select(static exchange => exchange.Judge()).OfType<Finding>());
        var history = findings.Count == 0 ? "" : string.Join('\n', session.History);
        return new RoundResult([.. findings.Select(finding => finding with { History = history })], new Dictionary<string, int>
        {
            ["requests"] = exchanges.Count,
            ["granted"] = exchanges.Count(static exchange => exchange.Result is not null),
            ["stored"] = exchanges.Count(static exchange => exchange.Result?.TryGetProperty("seq", out _) == true),
            ["restored"] = exchanges.Count(static exchange => exchange is { Operation: "$JS.SNAPSHOT.RESTORE", Result: not null }),
            ["restarts"] = session.History.OfType<Restart>().Count(),
        });
    }

    private static async Task TakeAsync(Step step, Session session, Servers servers)
    {
        switch (step)
        {
            case Request request:
                await (request.IsHasty ? session.SendAsync(request) : session.AskAsync(request));
                break;
            case Upload upload:
                await UploadAsync(upload, session);
                break;
            case Wait wait:
                session.History.Add($"wait {wait.Time.TotalMilliseconds} ms");
                await Task.Delay(wait.Time);
                break;
            case RestartStep { Restart: var restart }:
                await session.SettleAsync();
                session.History.Add(restart);
                await servers.RestartAsync(restart);
                for (var server = 0; server < servers.Count; server++)
                {
                    await session.InsistAsync(new Request(Request.Api + "STREAM.LIST") { Server = server });
                }

                break;
        }
    }

    private static async Task UploadAsync(Upload upload, Session session)
    {
        var backup = upload.Archive?.Write() ?? session.Backup;
        if ((await session.AskAsync(upload.Request)).Result?.GetProperty("deliver_subject").GetString() is not { } subject)
        {
            return;
        }

        var end = new Request(subject) { Server = upload.Request.Server };
        foreach (var chunk in backup.Chunk(ChunkBytes))
        {
            session.History.Remove(await session.AskAsync(end with { Payload = Encoding.Latin1.GetString(chunk), Answers = Answers.One }));
        }

        session.History.Add(upload.Archive is null ? $"upload the last backup, {backup.Length} bytes" : $"upload an archive{upload.Archive}");
        await session.AskAsync(end);
    }

    /// <summary>Looks for payloads and totals of counters in the files of an encrypted store.</summary>
    private static IEnumerable<Finding> FindSecrets(Servers servers) =>
        from file in servers.Files
        let content = Read(file)
        from secret in (string[])[Messages.Secret, "{\"val\":\"", "Nats-Incr: "]
        where content.AsSpan().IndexOf(Encoding.UTF8.GetBytes(secret)) >= 0
        select new Finding($"an encrypted store shows {JsonSerializer.Serialize(secret)}", file);

    private static byte[] Read(string file)
    {
        try
        {
            return File.ReadAllBytes(file);
        }
        catch (IOException)
        {
            // The server has deleted the file meanwhile, or holds it as its lock.
            return [];
        }
    }
}
