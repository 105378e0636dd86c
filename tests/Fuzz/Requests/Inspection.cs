using System.Text;
using System.Text.Json;
using Bayou.Fuzz.Runs;
using Bayou.TestKit;

namespace Bayou.Fuzz.Requests;

/// <summary>The end of a round: ordinary requests show that each stream still works, whatever it holds by now. Then it is deleted.</summary>
internal sealed class Inspection(Session session, TimeSpan timeout)
{
    private const int MaxNameBytes = 3000;

    public async Task RunAsync()
    {
        var list = await AskAsync("STREAM.LIST");
        if (list?.TryGetProperty("missing", out var missing) == true)
        {
            // The list waits only for a moment, so a stream that elects its leader may be among them.
            foreach (var name in missing.EnumerateArray().Select(static name => name.GetString()!).Where(static name => name.Length <= MaxNameBytes))
            {
                await AskAsync("STREAM.INFO." + Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(name)));
            }

            list = await AskAsync("STREAM.LIST");
        }

        foreach (var config in list?.GetProperty("streams").EnumerateArray().Select(static stream => stream.GetProperty("config")) ?? [])
        {
            var name = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(config.GetProperty("name").GetString()!));

            // A channel of NATS Streaming can have a name that fits into no protocol line.
            if (name.Length > MaxNameBytes)
            {
                continue;
            }

            await AskAsync("CONSUMER.LIST." + name);
            await session.InsistAsync(new Request($"{Request.Api}STREAM.MSG.GET.{name}", """{"seq":1,"next_by_subj":">"}"""));
            await PublishAsync(name, config);
            await BackUpAsync(name);

            // A channel of NATS Streaming is not deleted this way, and goes with the store.
            var deleted = await session.InsistAsync(new Request($"{Request.Api}STREAM.DELETE.{name}"));
            if (deleted.Result is null && !(await deleted.Answer).Text.Contains("NATS Streaming", StringComparison.Ordinal))
            {
                session.Findings.Add(new("a stream cannot be deleted", deleted.ToString()) { IsFatal = true });
            }
        }

        await session.SettleAsync();
    }

    private static string? Text(JsonElement config, string field) => config.TryGetProperty(field, out var value) ? value.ToString() : null;

    private async Task<JsonElement?> AskAsync(string operation, string body = "")
    {
        var exchange = await session.InsistAsync(new Request(Request.Api + operation, body));
        if (exchange.Result is null)
        {
            session.Findings.Add(new($"an ordinary {exchange.Operation} fails", exchange.ToString()));
        }

        return exchange.Result;
    }

    /// <summary>A publish is answered; and if the stream republishes everything, nothing before it holds it up.</summary>
    private async Task PublishAsync(string name, JsonElement config)
    {
        var subject = name.ToLowerInvariant() + ".last";
        if (!config.TryGetProperty("subjects", out var subjects) || !subjects[0].ValueEquals(name.ToLowerInvariant() + ".>")
            || Text(config, "no_ack") is not null)
        {
            return;
        }

        var connection = await session.ConnectAsync(server: 0);
        var copies = connection.Subscribe("out." + subject);
        var stored = await session.InsistAsync(new Request(subject, "last", Answers.One));
        if (stored.Result is not null && config.TryGetProperty("republish", out var republish)
            && (Text(republish, "src"), Text(republish, "dest")) is (">", "out.>")
            && (Text(config, "retention"), Text(config, "max_age"), Text(config, "subject_transform")) is ("limits", "0", null)
            && (Text(config, "max_msgs"), Text(config, "max_bytes")) is ("-1", "-1") && await copies.NextOrNullAsync(timeout) is null)
        {
            session.Findings.Add(new("a stream no longer republishes", stored.ToString()));
        }
    }

    private async Task BackUpAsync(string name)
    {
        var connection = await session.ConnectAsync(server: 0);
        var chunks = connection.Subscribe(UniqueName.Inbox());
        if (await AskAsync("STREAM.SNAPSHOT." + name, $$"""{"deliver_subject":"{{chunks.Subject}}"}""") is null)
        {
            return;
        }

        var chunk = await chunks.NextOrNullAsync(timeout);
        for (; chunk is { Payload.Length: > 0 }; chunk = await chunks.NextOrNullAsync(timeout))
        {
            await session.SendAsync(new Request(chunk.ReplyTo, Answers: Answers.Any));
        }

        if (chunk?.Headers.StartsWith("NATS/1.0 204", StringComparison.Ordinal) != true)
        {
            session.Findings.Add(new("a stream cannot be backed up", $"{Finding.Show(name)}: {Finding.Show(chunk?.Headers ?? "the backup does not end")}"));
        }
    }
}
