using System.Text.Json;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>Backups of single streams, as <c>nats stream backup</c> makes them, while clients publish. The stream is deleted, restored and compared.</summary>
internal sealed class SnapshotWorkload() : Workload("snapshots of streams")
{
    private const int StreamExists = 10130;
    private const string Consumer = "kept";

    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10);

    protected override async Task RoundAsync(Random random)
    {
        var client = AnyClient(random);
        var stream = await TrackedStream.CreateAsync(Surroundings, client, random);
        await new TrackedConsumer(stream, Consumer).CreateAsync(client);
        await stream.PublishAsync(client, random.Next(50, 500), random);
        await stream.RemoveSomeAsync(client, random);
        var publishing = stream.PublishAsync(AnyClient(random), random.Next(10, 100), new Random(random.Next()));
        var (expected, backup) = (stream.Kept.ToList(), default(Backup));
        while (backup is null)
        {
            // A server may die in the middle of it.
            (expected, backup) = (stream.Kept.ToList(), await TrySaveAsync(stream.Name, client));
        }

        await publishing;
        await stream.DeleteAsync(client);
        while (!await TryRestoreAsync(stream.Name, client, backup))
        {
            await stream.DeleteAsync(client);
        }

        await stream.CompareAsync(AnyClient(random), expected);
        await AnyClient(random).AskAsync($"CONSUMER.INFO.{stream.Name}.{Consumer}");
        await stream.DeleteAsync(client);
    }

    private static async Task<Backup?> TrySaveAsync(string stream, StreamClient client)
    {
        var inbox = client.Subscribe(UniqueName.Inbox());
        try
        {
            var answer = await client.AskAsync("STREAM.SNAPSHOT." + stream, new { deliver_subject = inbox.Subject, chunk_size = 16_384 });
            var chunks = new List<byte[]>();
            while (await inbox.NextOrNullAsync(ChunkTimeout) is { } message)
            {
                if (message.Payload.Length == 0)
                {
                    // An empty message is the end. A reason in its headers says that the backup is not complete.
                    return message.Headers.Length == 0 || message.Headers.StartsWith("NATS/1.0 204", StringComparison.Ordinal)
                        ? new Backup(answer.GetProperty("config"), answer.GetProperty("state"), chunks)
                        : null;
                }

                chunks.Add(message.Payload);
                client.Answer(message, "");
            }

            return null;
        }
        finally
        {
            client.Unsubscribe(inbox);
        }
    }

    /// <summary>False where a server died in the middle of it.</summary>
    private static async Task<bool> TryRestoreAsync(string stream, StreamClient client, Backup backup)
    {
        var begun = await client.AskAsync("STREAM.RESTORE." + stream, new { config = backup.Config, state = backup.State }, StreamExists);
        if (!begun.TryGetProperty("deliver_subject", out var property) || property.GetString() is not { Length: > 0 } subject)
        {
            return false;
        }

        foreach (var chunk in backup.Chunks)
        {
            if (await client.TryAskAsync(subject, chunk) is not { IsNoResponders: false })
            {
                return false;
            }
        }

        return await client.TryAskAsync(subject, []) is { IsNoResponders: false } end && !JsonElement.Parse(end.Payload).TryGetProperty("error", out _);
    }

    private sealed record Backup(JsonElement Config, JsonElement State, IReadOnlyList<byte[]> Chunks);
}
