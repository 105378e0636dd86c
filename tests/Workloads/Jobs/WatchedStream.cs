using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>The messages of a stream that is looked at again and again. Its info says which sequences are there, and only new ones are read.</summary>
internal sealed class WatchedStream(JetStreamClient client, string stream)
{
    private readonly Dictionary<long, StoredMessage> _known = [];

    /// <summary>The stream's info at the last look; a failure if it was missing.</summary>
    public ApiAnswer Info { get; private set; } = new(Message: null);

    /// <summary>Its messages at the last look, oldest first.</summary>
    public List<StoredMessage> Messages { get; private set; } = [];

    /// <summary>Saves the reading of a message whose place is known.</summary>
    public void Note(StoredMessage message) => _known[message.Sequence] = message;

    /// <summary>Call it when the sequences may mean other messages, as after a restore.</summary>
    public void Forget() => _known.Clear();

    public async Task<List<StoredMessage>> LookAsync()
    {
        var (info, messages) = (await client.InsistAsync($"STREAM.INFO.{stream}", new JsonObject { ["deleted_details"] = true }), new List<StoredMessage>());
        if (info["state"] is { } state && (long)state["messages"]! > 0)
        {
            var deleted = state["deleted"]?.AsArray().Select(static sequence => (long)sequence!).ToHashSet() ?? [];
            for (var sequence = (long)state["first_seq"]!; sequence <= (long)state["last_seq"]!; sequence++)
            {
                if (!deleted.Contains(sequence) && (_known.GetValueOrDefault(sequence) ?? await ReadAsync(sequence)) is { } message)
                {
                    client.Nats.World.Usage.NoteHeaders(message.Headers);
                    messages.Add(message);
                }
            }
        }

        (Info, Messages) = (info, messages);
        return messages;
    }

    /// <summary>Takes all limits from the stream as it was at the last look. A restored one may be at a smaller site than its settings ask for.</summary>
    public Task LiftLimitsAsync(Site site)
    {
        var config = Info["config"]!.DeepClone().AsObject();
        Array.ForEach(["max_msgs", "max_bytes", "max_msg_size", "max_msgs_per_subject", "discard_new_per_subject"], key => config.Remove(key));
        if (site.Role == SiteRole.Copy)
        {
            (config["num_replicas"], config["placement"]) = (Math.Min((int)config["num_replicas"]!, site.Replicas), null);
        }

        return client.RequireAsync($"STREAM.UPDATE.{stream}", config);
    }

    private async Task<StoredMessage?> ReadAsync(long sequence) =>
        (await client.InsistAsync($"STREAM.MSG.GET.{stream}", new JsonObject { ["seq"] = sequence }))["message"] is { } found
            ? _known[sequence] = StoredMessage.Of(found)
            : null;
}
