using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;

namespace Bayou.Workloads.Jobs;

/// <summary>The messages of a stream that is looked at again and again. Its info says which sequences are there, and only new ones are read.</summary>
internal sealed class StreamView(JetStreamClient client, string stream)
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
                    messages.Add(message);
                }
            }
        }

        (Info, Messages) = (info, messages);
        return messages;
    }

    private async Task<StoredMessage?> ReadAsync(long sequence) =>
        (await client.InsistAsync($"STREAM.MSG.GET.{stream}", new JsonObject { ["seq"] = sequence }))["message"] is { } found
            ? _known[sequence] = StoredMessage.Of(found)
            : null;
}
