using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Backups;

/// <summary><c>nats stream backup</c> and <c>nats stream restore</c>, for any workload. The caller makes the <see cref="Workload.Step"/>.</summary>
public static class Snapshots
{
    private const int Complete = 204;

    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Tries once to take a snapshot; null unless it has come whole.</summary>
    public static async Task<StreamSnapshot?> SnapshotAsync(this JetStreamClient client, string stream, Transfer transfer, bool hasConsumers = true)
    {
        var (nats, world, inbox, begun) = (client.Nats, client.Nats.World, client.Nats.NewInbox(), client.Nats.World.Now);
        var (chunks, came) = (new List<NatsMessage>(), new TaskCompletionSource());
        var answer = await client.CallAsync($"STREAM.SNAPSHOT.{stream}", new JsonObject
        {
            ["deliver_subject"] = inbox,
            ["no_consumers"] = !hasConsumers,
            ["chunk_size"] = transfer.ChunkBytes,
            ["window_size"] = transfer.WindowBytes,
        });

        // As the client libraries do, it subscribes once it has the answer.
        await world.WaitAsync(transfer.Delay.TotalSeconds);
        using var subscription = nats.Subscribe(inbox, chunk =>
        {
            chunks.Add(chunk);
            came.TrySetResult();
        });
        for (var taken = 0; answer.IsSuccess && taken < transfer.GivesUpAfter; taken++)
        {
            came = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (taken == chunks.Count && !await world.InTimeAsync(came.Task, ChunkTimeout))
            {
                break;
            }

            if (chunks[taken] is { Status: Complete })
            {
                world.Ledger.Count("snapshots: whole");
                return new StreamSnapshot(
                    answer["config"]!.AsObject(), answer["state"]!.AsObject(), [.. chunks.SelectMany(static chunk => chunk.Payload)], begun, world.Now);
            }

            // Chunks are plain messages, so a broken connection loses some. Their reply subjects count them.
            if (chunks[taken].ReplyTo is not { } ack || !ack.EndsWith($".{taken + 1}", StringComparison.Ordinal))
            {
                break;
            }

            await world.WaitAsync(transfer.DelayOf(taken).TotalSeconds);
            nats.Publish(ack, []);
        }

        world.Ledger.Count("snapshots: broken off");
        return null;
    }

    /// <summary>
    /// Tries once to restore a stream that has been deleted. A success has the stream's <c>state</c>. Without an answer the restore may still complete, or
    /// leave an unfinished stream, which must be deleted.
    /// </summary>
    /// <param name="client">The operator.</param>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="transfer">The manner of the upload.</param>
    /// <param name="uploaded">Called just before the empty chunk is sent, on which the server begins to store.</param>
    public static async Task<ApiAnswer> RestoreAsync(this JetStreamClient client, StreamSnapshot snapshot, Transfer transfer, Action? uploaded = null)
    {
        var (nats, world) = (client.Nats, client.Nats.World);
        var answer = await client.CallAsync(
            $"STREAM.RESTORE.{snapshot.Stream}", new JsonObject { ["config"] = snapshot.Config.DeepClone(), ["state"] = snapshot.State.DeepClone() });
        if ((string?)answer["deliver_subject"] is not { Length: > 0 } subject)
        {
            return answer;
        }

        foreach (var (number, chunk) in snapshot.Archive.Chunk(transfer.ChunkBytes).Index())
        {
            await world.WaitAsync(transfer.DelayOf(number).TotalSeconds);
            answer = new ApiAnswer(number < transfer.GivesUpAfter ? await nats.RequestAsync(subject, chunk, timeout: ChunkTimeout) : null);
            if (answer.Message is not { Status: 0, Payload: [] })
            {
                world.Ledger.Count("snapshots: uploads broken off");
                return answer;
            }
        }

        uploaded?.Invoke();
        answer = new ApiAnswer(await nats.RequestAsync(subject, [], timeout: 3 * ChunkTimeout));
        world.Ledger.Count($"snapshots: {(answer.IsSuccess ? "restored" : "not restored")}");

        // Messages grow under a new key. If the stream would drop some for that, the refusal names the limit that it needs.
        if ($"{answer["error"]?["description"]}".Split("Restore it with a max_bytes of ") is [_, var rest])
        {
            var raised = snapshot.Config.DeepClone().AsObject();
            raised["max_bytes"] = long.Parse(rest.Split(' ')[0], provider: null);
            world.Ledger.Count("snapshots: restored again with a higher max_bytes");
            return await client.RestoreAsync(snapshot with { Config = raised }, transfer);
        }

        return answer;
    }
}
