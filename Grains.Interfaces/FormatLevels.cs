using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Interfaces;

/// <summary>The format level that each feature needs. Servers that do not know a level cannot read what the feature writes.</summary>
public static class FormatLevels
{
    /// <summary>Streams, consumers, channels in accounts, compacted segments.</summary>
    public const int Streams = 2;

    /// <summary>Streams that change their number of replicas; new channels that avoid silos which are down.</summary>
    public const int Resizing = 3;

    /// <summary>Tags of servers and streams; replicas that are moved one by one.</summary>
    public const int Placement = 3;

    /// <summary>Headers of messages that are encrypted like their payloads.</summary>
    public const int EncryptedHeaders = 3;

    /// <summary>A store that began standalone admits other servers; servers change their names.</summary>
    public const int Growth = 3;

    /// <summary>
    /// The features of nats-server 2.11 and later that a leader has to know: TTLs, schedules, counters, atomic batches, promoted mirrors, new subject
    /// functions; consumers that pause, have priority groups or are reset.
    /// </summary>
    public const int CurrentJetStream = 3;

    /// <summary>Streams whose batches are compressed.</summary>
    public const int Compression = 3;

    /// <summary>Consumer acks and pulls sent over links. They are never stored, so it is enough that the receiver knows the level.</summary>
    public const int LinkedAcks = 3;

    /// <summary>Streams of a cluster of nats-servers that move back to the server that had them, when that joins.</summary>
    public const int Homes = 4;

    /// <summary>Increments and totals of counters that are encrypted wherever they are stored.</summary>
    public const int EncryptedCounters = 4;

    /// <summary>Mirrors and sources of streams in other accounts, in other domains, and on a server that is being replaced.</summary>
    public const int RemoteOrigins = 4;

    /// <summary>Streams that name the senders of their messages. An older server would store the header that a client has made up.</summary>
    public const int Senders = 4;

    /// <summary>Consumers that are ordered by key, or have dead letters.</summary>
    public const int KeysAndLetters = 4;

    /// <summary>Replicas that are placed by zones, moved to tags, spread all at once, or whose move is taken back.</summary>
    public const int Zones = 4;

    /// <summary>An encryption key that was added to a running cluster, or has replaced another.</summary>
    public const int KeyChanges = 4;

    /// <summary>The lists of other clusters' streams; streams that come from another cluster, or go there.</summary>
    public const int SuperClusters = 4;

    /// <summary>Shared subscriptions of MQTT with a stored position. An older server would keep delivering their messages as a queue group.</summary>
    public const int SharedSubscriptions = 5;

    /// <summary>Retained messages that name the connection of their device. Older servers can store them, so it is enough that all know the level.</summary>
    public const int FencedDevices = 5;

    /// <summary>Backups that pin all channels at one moment. Pins are never stored, so it is enough that the silos know the level.</summary>
    public const int Moments = 5;

    /// <summary>Checkpoints and backups that have the delays, backoffs and last activity of consumers.</summary>
    public const int ConsumerTimes = 5;

    /// <summary>Dead letters that stay until the message that was sent again is finished; checkpoints that keep the ids of the other letters.</summary>
    public const int ResentLetters = 5;

    /// <summary>Updates of streams that name their group, or come from a loader. An older server would apply them to any stream of that name.</summary>
    public const int UpdatesByGroup = 5;

    /// <summary>Requests that purge several subjects or remove several messages. Never stored, so it is enough that the silos know the level.</summary>
    public const int JoinedRemovals = 5;

    /// <summary>Copies whose consumers are named after their leaf. An older leader would make other ones, so all must at least know the level.</summary>
    public const int SiteMarks = 5;

    /// <summary>A server that knows this level answers whether an empty one may replace a member. The level need not be in force.</summary>
    public const int Replacements = 5;

    /// <summary>A leader that knows this level ends a removal without giving a vote to a server that is down. The level need not be in force.</summary>
    public const int PostponedVotes = 5;

    /// <summary>A server that knows this level tells channels later of a session that has ended. The level need not be in force.</summary>
    public const int Leftovers = 5;

    /// <summary>Servers that get no replicas because of the tag <c>!jetstream</c>. An older server would place them differently.</summary>
    public const int ExcludedServers = 5;

    /// <summary>Every leader takes the marks of runs out of a batch. An older one would store them, and show them as reply subjects.</summary>
    public const int RunMarks = 5;

    /// <summary>A stream removes the messages that were deleted while it was only a channel. Earlier versions subtract those from a count twice.</summary>
    public const int RemovedTwice = 5;

    /// <summary>Checks of a stream that change nothing. They store nothing either, so the level only has to be known to all silos.</summary>
    public const int DryRuns = 5;

    /// <summary>The level from which a leader keeps a consumer's order and its dead letters; that of streams if it has neither.</summary>
    public static int Of(ConsumerSettings consumer) => consumer is { OrderBy: "", DeadLetters: "" } ? Streams : KeysAndLetters;

    /// <summary>The level from which a part of messages is encrypted.</summary>
    public static int Of(HiddenPart part) => part == HiddenPart.Counters ? EncryptedCounters : EncryptedHeaders;
}
