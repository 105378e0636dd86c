namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// The members of a shared subscription, and the messages that they have. It is part of a <see cref="SessionRecord"/> without a client, so that a shared
/// subscription holds the log, is limited and is restored as a session is. Every message up to that record's position is done with, or listed here.
/// </summary>
internal sealed record ShareRecord
{
    /// <summary>In the order in which they get the next messages.</summary>
    public MemberRecord[] Members { get; init => field = value ?? []; } = [];

    /// <summary>The sequences that members have given back, in ascending order.</summary>
    public ulong[] Returned { get; init => field = value ?? []; } = [];

    /// <summary>The oldest of these that was kept although all connected members had refused it; 0 for none.</summary>
    public ulong Kept { get; init; }

    /// <summary>The open messages whose move into an inbox has begun. Any member that is dealt one of them finishes that move.</summary>
    public MoveRecord[] Moves { get; init => field = value ?? []; } = [];

    /// <summary>The sequences that no member has completed.</summary>
    public IEnumerable<ulong> ListOpen() => Members.SelectMany(static member => member.Taken).Concat(Returned);

    /// <summary>The inbox of each sequence in <see cref="Moves"/>.</summary>
    public Dictionary<ulong, InboxRecord> ListInboxes() =>
        Moves.SelectMany(static move => move.Sequences, static (move, sequence) => (sequence, move.Inbox)).ToDictionary();

    /// <summary>Forgets the messages beyond a sequence.</summary>
    public ShareRecord UpTo(ulong last) => new()
    {
        Members = Array.ConvertAll(
            Members, member => member with { Taken = Cut(member.Taken, last), Refused = Cut(member.Refused, last), Sending = Cut(member.Sending, last) }),
        Returned = Cut(Returned, last),
        Moves = Array.ConvertAll(Moves, move => move with { Sequences = Cut(move.Sequences, last) }),
    };

    private static ulong[] Cut(ulong[] sequences, ulong last) => Array.FindAll(sequences, sequence => sequence <= last);
}

/// <summary>Messages of QoS 2 that belong to one lasting session, and may not be in its inbox yet.</summary>
internal sealed record MoveRecord(InboxRecord Inbox, ulong[] Sequences);

/// <summary>The key of a session, and the subscription by which it gets messages into its inbox.</summary>
internal sealed record InboxRecord(string Session, SubscriptionRecord Subscription);

/// <summary>A session in a shared subscription.</summary>
internal sealed record MemberRecord
{
    /// <summary>A random number, which is new each time that the session joins.</summary>
    public long Id { get; init; }

    /// <summary>The key of the session.</summary>
    public required string Session { get; init; }

    /// <summary>The version of the session when its connection began. A later connection has a higher one.</summary>
    public ulong Epoch { get; init; }

    /// <summary>The id of the server that has the connection; null while the client is away.</summary>
    public string? Server { get; init; }

    /// <summary>Most messages that it may have at a time; 0 once it has unsubscribed, and only completes those that it has.</summary>
    public int Window { get; init; }

    /// <summary>Whether its session's window is full, and also has other messages than these. It is then passed over, unless all members are.</summary>
    public bool IsBusy { get; init; }

    /// <summary>The number of its messages of QoS 2 that have moved into its session's inbox, and still take places in its window.</summary>
    public int Moved { get; init; }

    /// <summary>The sequences that were dealt to it, and that it has not completed.</summary>
    public ulong[] Taken { get; init => field = value ?? []; } = [];

    /// <summary>The sequences that it has given back because its user may not have them.</summary>
    public ulong[] Refused { get; init => field = value ?? []; } = [];

    /// <summary>The patterns within the filter that its user may not have; null for none, or if the record has no room for them.</summary>
    public string[]? Barred { get; init; }

    /// <summary>Whether it refuses some for a denial that is new to its session, and so may get the right back.</summary>
    public bool Waits { get; init; }

    /// <summary>The checksum of its session's <see cref="SessionRecord.Denied"/>. Members with the same one refuse the same messages for good.</summary>
    public uint Denied { get; init; }

    /// <summary>The taken sequences that it may have sent with QoS 2. They go to no other member if its server is lost.</summary>
    public ulong[] Sending { get; init => field = value ?? []; } = [];
}
