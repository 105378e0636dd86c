using System.Text;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Counts the messages of a session. The log counts quickly, but only by patterns, which also match messages that the session would never get. So before any
/// are dropped, they are read and counted again.
/// </summary>
internal sealed partial class Sweeper
{
    /// <summary>Most stretches in which the messages of a session are counted, since each takes two requests.</summary>
    private const int MaxStretches = 8;

    /// <summary>
    /// The log keeps all messages of a session's topics behind the oldest that waits, also those that the session will pass over. Beyond so many times
    /// <c>max_waiting</c> they count too.
    /// </summary>
    private const long MaxHeldFactor = 10;

    /// <summary>Messages that are stored for their order count for <c>max_waiting</c> while they are at most this fraction of it.</summary>
    private const int OrderedShare = 20;

    /// <summary>The sequences of the newest such messages up to <see cref="_orderedTo"/>: one more than may count.</summary>
    private readonly Queue<ulong> _ordered = new();

    private ulong _orderedTo;
    private long _mostOrdered;

    /// <summary>Whether this sweep has seen a topic in the log that begins with "$".</summary>
    private bool _hasDollarTopics;

    /// <summary>A filter that begins with a wildcard has no topics with "$", while such a denial has.</summary>
    private static Predicate<StoredMessage> MatcherOf(string[] patterns, bool areDenials = false)
    {
        var (tree, found) = (new PatternTree<string>(), new List<string>());
        Array.ForEach(patterns, pattern => tree.Add(pattern, pattern));
        return message =>
        {
            found.Clear();
            tree.Find(message.Subject, found, skipsLeadingWildcards: !areDenials && message.Subject.StartsWith('$'));
            return found.Count > 0;
        };
    }

    /// <summary>Tells a client's own messages that only subscriptions with No Local match; null if it has no such subscription.</summary>
    private static Predicate<StoredMessage>? FindOwn(string key, SessionRecord record)
    {
        if (!Array.Exists(record.Subscriptions, static one => one.NoLocal))
        {
            return null;
        }

        var others = record with { Subscriptions = Array.FindAll(record.Subscriptions, static one => !one.NoLocal) };
        var isForOthers = MatcherOf(SessionSubscription.ReadingOf(others).Patterns);
        return message => Session.IsOwn(key, message) && !isForOthers(message);
    }

    /// <summary>Tells the messages of its topics that a session passes over; null if there can be none.</summary>
    private async Task<Predicate<StoredMessage>?> FindUnwantedAsync(string key, SessionRecord record)
    {
        if (record.Share is null)
        {
            var (isOwn, isDenied) = (FindOwn(key, record), MatcherOf(record.Denied ?? [], areDenials: true));
            return record.Denied is null ? isOwn : message => isDenied(message) || isOwn?.Invoke(message) == true;
        }

        // One member that may have everything ends the search.
        string[]? deniedToAll = null;
        foreach (var member in record.Share.Members.TakeWhile(_ => deniedToAll is not []))
        {
            var own = (await stores.Sessions.ReadAsync(member.Session)).Record?.Denied ?? [];
            deniedToAll = [.. own.Intersect(deniedToAll ?? own, StringComparer.Ordinal)];
        }

        var (isServed, isDeniedToAll) = (FindServed(record), MatcherOf(deniedToAll ?? [], areDenials: true));
        return message => isServed(message) || isDeniedToAll(message);
    }

    /// <summary>Tells the messages of a shared subscription that have gone to a NATS client of its group, or to another side.</summary>
    private static Predicate<StoredMessage> FindServed(SessionRecord share)
    {
        var (name, group) = (Encoding.UTF8.GetBytes(TopicFilter.Parse(share.ClientId)!.Group!), SharedSubscription.GroupOf(share.ClientId));
        return message => ServedGroups.HasEither(message.Headers, name, group);
    }

    private static long Sum(List<Stretch> stretches) => stretches.Sum(static one => one.Count);

    /// <summary>
    /// Messages of QoS 0 that are stored for their order must not push out others. To count a session without them reads all its messages, so a few are left
    /// in the count. They are found by reading the log once for all sessions.
    /// </summary>
    private async Task<Predicate<StoredMessage>?> WithOrderedAsync(Entry entry, ulong end, Predicate<StoredMessage>? isUnwanted)
    {
        var most = settings.Options.Mqtt.MaxWaiting / OrderedShare;
        if (most != _mostOrdered)
        {
            // A reload has changed the limit.
            (_mostOrdered, _orderedTo) = (most, 0);
            _ordered.Clear();
        }

        while (_orderedTo < end && await stores.Log.Stream.ScanAsync([], _orderedTo, PageLength) is { Messages: [.., var last] } page)
        {
            foreach (var message in page.Messages.Where(static message => MqttHeaders.IsOrdered(message.Headers)))
            {
                _ordered.Enqueue(message.Sequence);
            }

            while (_ordered.Count > most + 1)
            {
                _ordered.Dequeue();
            }

            _orderedTo = last.Sequence;
            await TendIfDueAsync();
        }

        return _ordered.Count > most && _ordered.Peek() > entry.Floor
            ? message => MqttHeaders.IsOrdered(message.Headers) || isUnwanted?.Invoke(message) == true
            : isUnwanted;
    }

    /// <summary>Leaves only the messages that are for the session, unless the log holds too many others for it.</summary>
    private async Task<List<Stretch>> RecountWantedAsync(List<Stretch> stretches, Predicate<StoredMessage>? isUnwanted)
    {
        var mostHeld = MaxHeldFactor * settings.Options.Mqtt.MaxWaiting;
        return Sum(stretches) > mostHeld && await RecountAsync(stretches) is var held && Sum(held) > mostHeld
            ? held
            : await RecountAsync(stretches, isUnwanted);
    }

    /// <summary>Leaves out the topics that MQTT keeps from a wildcard, and any unwanted messages. Reads nothing if there can be neither.</summary>
    private async Task<List<Stretch>> RecountAsync(List<Stretch> stretches, Predicate<StoredMessage>? isUnwanted = null)
    {
        var exact = new List<Stretch>();
        foreach (var stretch in stretches)
        {
            if (isUnwanted is null && !(_hasDollarTopics && stretch.Patterns.Any(static one => SubjectRules.BeginsWithWildcard(Encoding.UTF8.GetBytes(one)))))
            {
                exact.Add(stretch);
                continue;
            }

            var matches = MatcherOf(stretch.Patterns);
            var narrow = stretch with
            {
                Until = Math.Min(stretch.Until, await stores.Log.ReadEndAsync()),
                Counts = message => matches(message) && isUnwanted?.Invoke(message) != true,
            };
            exact.Add(narrow with { Count = (await WalkAsync(narrow, long.MaxValue)).Count });
        }

        return exact;
    }

    /// <summary>
    /// Counts a session's messages between two sequences. The log may have messages for other sessions that are older than a subscription, so each stretch has
    /// only the subscriptions of its beginning. If too many begin in between, some count from a later sequence, and the sum is too low.
    /// </summary>
    private async Task<List<Stretch>> CountAsync(SessionRecord record, ulong after, ulong until)
    {
        var begun = record.Subscriptions.Select(static one => one.Since).Where(since => since > after && since < until).Distinct().Order().ToList();
        ulong[] bounds = [after, .. begun.Chunk(1 + (begun.Count / (MaxStretches - 1))).Select(static some => some[^1]), until];
        var stretches = new List<Stretch>();
        foreach (var (from, to) in bounds.Zip(bounds.Skip(1)))
        {
            var (patterns, _) = SessionSubscription.ReadingOf(record with { Subscriptions = Array.FindAll(record.Subscriptions, one => one.Since <= from) });
            if (patterns.Length > 0 && from < to)
            {
                // In this order, a message that arrives between the requests lowers the count.
                var count = await CountAsync(patterns, from) - (to == ulong.MaxValue ? 0 : await CountAsync(patterns, to));
                stretches.Add(new Stretch(patterns, from, to, Math.Max(0, count)));
            }
        }

        return stretches;
    }

    private async Task<long> CountAsync(string[] patterns, ulong after)
    {
        var page = await stores.Log.Stream.ScanAsync(patterns, after, count: 1);
        return page.Messages.Length + (long)page.PendingCount;
    }

    /// <summary>The sequence of the last of so many messages from the beginning of some stretches, which have at least as many.</summary>
    private async Task<ulong> SkipAsync(List<Stretch> stretches, long count)
    {
        var index = 0;
        for (; count > stretches[index].Count; index++)
        {
            count -= stretches[index].Count;
        }

        return (await WalkAsync(stretches[index], count)).Last;
    }

    /// <summary>Reads at most so many messages of a stretch. Returns their number, and the sequence of the last.</summary>
    private async Task<(long Count, ulong Last)> WalkAsync(Stretch stretch, long most)
    {
        var (count, last, after) = (0L, stretch.After, stretch.After);
        while (count < most && after < stretch.Until
            && await stores.Log.Stream.ScanAsync(stretch.Patterns, after, PageLength) is { Messages: [.., var end] } page)
        {
            foreach (var message in page.Messages)
            {
                if (count < most && message.Sequence <= stretch.Until && stretch.Counts?.Invoke(message) != false)
                {
                    (count, last) = (count + 1, message.Sequence);
                }
            }

            after = end.Sequence;
            await TendIfDueAsync();
        }

        return (count, last);
    }

    /// <summary>A part of the log between two sequences, with the number of its messages that match some patterns.</summary>
    private sealed record Stretch(string[] Patterns, ulong After, ulong Until, long Count)
    {
        /// <summary>Set if only some of the matching messages count.</summary>
        public Predicate<StoredMessage>? Counts { get; init; }
    }
}
