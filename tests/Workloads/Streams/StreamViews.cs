using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Streams;

/// <summary>The ways to look at a stream: gets, direct gets, its info and the lists. They must agree while it does not change.</summary>
internal static class StreamViews
{
    /// <summary>Reads all messages, and holds the other views against them.</summary>
    public static async Task<List<StoredMessage>> AuditAsync(this DrawnStream stream, JetStreamClient client)
    {
        var (request, details) = ($"STREAM.INFO.{stream.Name}", new JsonObject { ["subjects_filter"] = ">", ["deleted_details"] = true });
        var state = (await client.RequireAsync(request, details))["state"]!;
        var stored = await client.ReadAsync(stream.Name);
        var subjects = stored.GroupBy(static one => one.Subject).ToList();
        List<(string View, IEnumerable<long>? Shown, IEnumerable<long> Read)> views =
        [
            ("the count in its info", [(long)state["messages"]!], [stored.Count]),
            ("the first sequence in its info", stored.Count == 0 ? null : [(long)state["first_seq"]!], stored.Take(1).Select(static one => one.Sequence)),
            ("the subjects in its info", subjects.Select(one => (long?)state["subjects"]?[one.Key] ?? 0), subjects.Select(static one => (long)one.Count())),
        ];
        if (stream.AllowsDirect && stored.Count > 0)
        {
            var (middle, newest) = (stored[stored.Count / 2], subjects.Select(static one => one.Last().Sequence).Order());
            views.Add((
                "a direct get of a batch",
                await GetManyAsync(client, stream, new JsonObject { ["seq"] = middle.Sequence, ["batch"] = 50, ["next_by_subj"] = ">" }),
                stored.Skip(stored.Count / 2).Take(50).Select(static one => one.Sequence)));
            views.Add(("a direct get of the newest", await GetManyAsync(client, stream, new JsonObject { ["multi_last"] = new JsonArray(">") }), newest));
            var last = await client.Nats.RequestAsync($"$JS.API.DIRECT.GET.{stream.Name}.{middle.Subject}", []);
            views.Add((
                "a direct get by subject",
                last is null or { Status: NatsMessage.NoResponders } ? null : [SequenceOf(last)],
                [stored.FindLast(one => one.Subject == middle.Subject)!.Sequence]));
        }

        var after = (await client.RequireAsync(request))["state"]!;
        if ((long)after["messages"]! == (long)state["messages"]! && (long)after["last_seq"]! == (long)state["last_seq"]!)
        {
            client.Nats.World.Ledger.Count("streams: views compared", views.Count);
            foreach (var (view, shown, read) in views.Where(static one => one.Shown?.SequenceEqual(one.Read) == false))
            {
                client.Nats.World.Ledger.Report(
                    $"stream: {view} differs from its messages", $"{stream.Name} shows {string.Join(' ', shown!)}, and has {string.Join(' ', read)}");
            }
        }

        return stored;
    }

    /// <summary>Waits until the lists and the account's info have the stream.</summary>
    public static async Task CheckListsAsync(this DrawnStream stream)
    {
        var (client, filter) = (stream.Owner, new JsonObject { ["subject"] = $"{stream.Root}.a" });
        if (!await client.Nats.World.EventuallyAsync(async () =>
            (await client.CallAsync("STREAM.NAMES", filter))["streams"] is JsonArray and [{ } name] && (string?)name == stream.Name
            && (await client.CallAsync("STREAM.LIST", filter))["streams"] is JsonArray and [{ } info] && (string?)info["config"]!["name"] == stream.Name
            && (int?)(await client.CallAsync("INFO"))["streams"] > 0))
        {
            client.Nats.World.Ledger.Report("stream: is missing from a list", $"{stream.Name} at {stream.Site}");
        }
    }

    /// <summary>The sequence that a direct get or a republished message names; 0 for none.</summary>
    public static long SequenceOf(NatsMessage message) => long.TryParse(message.Headers["Nats-Sequence"], CultureInfo.InvariantCulture, out var at) ? at : 0;

    /// <summary>The sequences in the answer to a direct get of many; null if it does not come to its end.</summary>
    private static async Task<List<long>?> GetManyAsync(JetStreamClient client, DrawnStream stream, JsonObject request)
    {
        var (inbox, found) = (client.Nats.NewInbox(), new List<long>());
        var ended = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var subscription = client.Nats.Subscribe(inbox, message =>
        {
            if (message.Status == 0)
            {
                found.Add(SequenceOf(message));
            }
            else
            {
                ended.TrySetResult(message.Status);
            }
        });
        client.Nats.Publish($"$JS.API.DIRECT.GET.{stream.Name}", Encoding.UTF8.GetBytes(request.ToJsonString()), replyTo: inbox);
        return await client.Nats.World.InTimeAsync(ended.Task, TimeSpan.FromSeconds(5)) && await ended.Task != NatsMessage.NoResponders ? found : null;
    }
}
