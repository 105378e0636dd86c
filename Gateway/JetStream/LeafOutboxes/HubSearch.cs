using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Looks in the hub's streams for messages whose acks were lost. A stream forgets ids after its duplicate window, and an outage may be longer. On a subject
/// that one site has to itself the ids ascend, so a message is found by bisection. It may be missed among those of other sites, but never mistaken.
/// </summary>
/// <param name="api">The hub's JetStream.</param>
/// <param name="outbox">The time at which the outbox was created, which is part of the ids.</param>
/// <param name="receiver">The only stream that counts; null for any.</param>
internal sealed class HubSearch(RemoteApi api, long outbox, string? receiver = null)
{
    private const int MaxLookups = 32;

    /// <summary>After lookups that took longer than this, only one is sent at a time: the answers may be large, and share one timeout.</summary>
    private static readonly TimeSpan Quick = TimeSpan.FromSeconds(1);

    /// <summary>The sequence of the last message that was found in each stream. Later messages of the outbox follow it.</summary>
    private readonly Dictionary<string, ulong> _found = new(StringComparer.Ordinal);

    /// <summary>The stream of each subject that was looked up, the subject there, and its last message. They hold for as long as nothing is sent.</summary>
    private readonly Dictionary<string, (string? Stream, string Subject, StoredId? Last)> _subjects = new(StringComparer.Ordinal);

    private readonly HubMessages _messages = new(api);
    private int _lookupCount = 1;

    /// <summary>Looks up the subjects of the first messages at once, as many as the connection has brought back quickly.</summary>
    /// <exception cref="IOException">The hub cannot say now.</exception>
    public async Task PrepareAsync(IEnumerable<StoredMessage> messages, CancellationToken end)
    {
        var (begun, count) = (api.Time.GetTimestamp(), _lookupCount);
        var lookups = messages.Where(message => !Knows(message)).Select(static message => message.Subject).Distinct(StringComparer.Ordinal).Take(count)
            .ToDictionary(static subject => subject, subject => LookUpAsync(ToFilter(subject), end), StringComparer.Ordinal);
        _lookupCount = 1;
        await ((Task)Task.WhenAll(lookups.Values)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var (subject, lookup) in lookups.OrderBy(static one => !one.Value.IsCompletedSuccessfully))
        {
            // Those that have failed come last, so that the others are kept.
            _subjects[subject] = await lookup;
        }

        _lookupCount = api.Time.GetElapsedTime(begun) < Quick ? Math.Min(2 * count, MaxLookups) : 1;
    }

    public bool Knows(StoredMessage message) => _subjects.ContainsKey(message.Subject);

    /// <summary>Forgets what was looked up, because messages are sent again. By the next search a stream may be a new one of the same name.</summary>
    public void End()
    {
        _subjects.Clear();
        _found.Clear();
    }

    /// <summary>Whether the hub is sure to have a message; false also if it may not be asked. Call in the order of the outbox.</summary>
    /// <exception cref="IOException">The hub cannot say now.</exception>
    public async Task<bool> HasAsync(StoredMessage message, CancellationToken end)
    {
        if (!Knows(message))
        {
            await PrepareAsync([message], end);
        }

        if (_subjects[message.Subject] is not ({ } stream, var subject, { } last))
        {
            return false;
        }

        var (wanted, low, high) = (ForwardedId.Of(outbox, message), _found.GetValueOrDefault(stream) + 1, ulong.MaxValue);

        // The subject's last message is older than ours, or comes from another site. Either way a search cannot find ours.
        if (last.Id != wanted && ForwardedId.SequenceIn(outbox, last.Id) <= message.Sequence)
        {
            return false;
        }

        if (low > 1 && last.Id != wanted && await _messages.ReadAsync(stream, subject, low, end) is { } next && next.Id == wanted)
        {
            _found[stream] = next.Sequence;
            return true;
        }

        StoredId? probe = last;
        for (var from = last.Sequence; probe is var (sequence, id) && sequence >= from; probe = await _messages.ReadAsync(stream, subject, from, end))
        {
            if (id == wanted)
            {
                _found[stream] = sequence;
                return true;
            }

            (low, high) = ForwardedId.SequenceIn(outbox, id) > message.Sequence ? (low, from - 1) : (sequence + 1, high);
            if (low > high)
            {
                break;
            }

            from = low + ((high - low) / 2);
        }

        return false;
    }

    /// <summary>A request cannot name a token that is not UTF-8, so a wildcard stands in for it.</summary>
    private static string ToFilter(string subject) =>
        string.Join('.', subject.Split('.').Select(static token => token.Contains('\uFFFD', StringComparison.Ordinal) ? "*" : token));

    private async Task<(string? Stream, string Subject, StoredId? Last)> LookUpAsync(string subject, CancellationToken end)
    {
        var names = await _messages.ListStreamsAsync(subject, end);
        if (names?.FirstOrDefault(name => receiver is null || name == receiver) is not { } stream)
        {
            return (null, subject, null);
        }

        var last = await _messages.ReadAsync(stream, subject, from: null, end);
        return last is null && await _messages.FindStoredSubjectAsync(stream, subject, end) is var stored && stored != subject
            ? (stream, stored, await _messages.ReadAsync(stream, stored, from: null, end))
            : (stream, subject, last);
    }
}
