using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Remote;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Forwarding;

/// <summary>
/// Looks in the hub's streams for messages whose acks were lost. A stream forgets ids after its duplicate window, and an outage may be longer. On a subject
/// that one site has to itself the ids ascend, so a message is found by bisection. It may be missed among those of other sites, but never mistaken.
/// </summary>
internal sealed class HubSearch(RemoteApi api, long outbox)
{
    /// <summary>The sequence of the last message that was found in each stream. Later messages of the outbox follow it.</summary>
    private readonly Dictionary<string, ulong> _found = new(StringComparer.Ordinal);

    private (string? Subject, string? Stream) _last;

    /// <summary>Whether the hub is sure to have a message; false also if it may not be asked. Call in the order of the outbox.</summary>
    /// <exception cref="IOException">The hub cannot say now.</exception>
    public async Task<bool> HasAsync(StoredMessage message, CancellationToken end)
    {
        if (await FindStreamAsync(message.Subject, end) is not { } stream)
        {
            return false;
        }

        var (wanted, low, high) = (ForwardedId.Of(outbox, message), _found.GetValueOrDefault(stream) + 1, ulong.MaxValue);
        if (low > 1 && await ReadAsync(low) is { } next && next.Id == wanted)
        {
            _found[stream] = next.Sequence;
            return true;
        }

        var probe = await ReadAsync(from: null);
        for (var from = probe?.Sequence ?? 0; probe is var (sequence, id) && sequence >= from; probe = await ReadAsync(from))
        {
            if (id == wanted)
            {
                _found[stream] = sequence;
                return true;
            }

            (low, high) = ForwardedId.SequenceIn(outbox, id) > message.Sequence ? (low, from - 1) : (sequence + 1, high);
            if (high == ulong.MaxValue || low > high)
            {
                break;
            }

            from = low + ((high - low) / 2);
        }

        return false;

        // The first message of the subject from a sequence on; without one, the last.
        async Task<(ulong Sequence, string? Id)?> ReadAsync(ulong? from)
        {
            JsonObject request = from is null ? new() { ["last_by_subj"] = message.Subject } : new() { ["seq"] = from, ["next_by_subj"] = message.Subject };
            return (await AskAsync<RemoteGet>($"STREAM.MSG.GET.{stream}", request, end))?.Message is { Sequence: > 0 } found
                ? (found.Sequence, ForwardedId.Find(found.Headers))
                : null;
        }
    }

    private async Task<string?> FindStreamAsync(string subject, CancellationToken end) => subject == _last.Subject
        ? _last.Stream
        : await AskAsync<RemoteNames>("STREAM.NAMES", new() { ["subject"] = subject }, end) is { Streams: [var name, ..] } ? (_last = (subject, name)).Stream
        : null;

    /// <summary>Null if the request is not permitted, or is refused for good.</summary>
    private async Task<T?> AskAsync<T>(string request, JsonObject body, CancellationToken end)
        where T : RemoteAnswer, new()
    {
        try
        {
            var answer = await api.AskAsync<T>(request, body.ToJsonString(), end);
            var isPassing = answer.Error?.ErrorCode is { } code && (code == ApiErrors.ClusterNotAvail.ErrorCode || code == ApiErrors.StreamStopped.ErrorCode);
            return answer.Error is null || isPassing ? RemoteApi.Require(answer) : null;
        }
        catch (UnansweredException exception) when (exception.InnerException is not TimeoutException)
        {
            return null;
        }
    }
}
