using System.Web;
using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Faults;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>
/// The account of one position in channels: a subscription, a durable or a queue group. A message has arrived when a subscriber acknowledges it or its dead
/// letter is read, so one that is left unacknowledged is still owed.
/// </summary>
internal sealed class Reader
{
    /// <summary>A site without troubles has stored an ack within this time.</summary>
    private static readonly TimeSpan AckTime = TimeSpan.FromSeconds(2);

    /// <summary>Leaders are found within this time after a fault.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(20);

    private readonly World _world;
    private readonly TimeSpan _askedAt;
    private readonly long _newestSeen;
    private readonly HashSet<(string Channel, long Sequence)> _unflagged = [];
    private readonly HashSet<Message> _done = [];
    private readonly Dictionary<Message, TimeSpan> _firstLetterAt = [];
    private readonly OrderedDictionary<Message, TimeSpan> _lastAckAt = [];
    private readonly Dictionary<Message, TimeSpan> _seenAt = [];
    private readonly List<Message> _owedAgain = [];

    /// <summary>The messages that have become a letter since they were last owed again. All their deliveries may have been lost on the way.</summary>
    private readonly HashSet<Message> _givenUpAgain = [];

    public Reader(World world, Account account, string name, List<Channel> channels, StanSubscription wish, string? way)
    {
        (_world, Name, Channels, Wish, _askedAt, _newestSeen) = (world, name, channels, wish, world.Now, channels[0].Seen.Keys.LastOrDefault());
        var kind = wish.Queue is null ? wish.Durable is null ? "subscription" : "durable" : wish.Durable is null ? "queue group" : "durable queue group";
        Owed = world.Ledger.Open($"streaming {kind}", name, account, Promise.AtLeastOnce);
        string?[] circumstances = [IsWildcard ? "by wildcard" : null, channels[0].Rules.MaxDeliveries > 0 ? "with dead letters" : null, way];
        Owed.Circumstance = _ => circumstances.Any(static one => one is not null) ? string.Join(", ", circumstances.OfType<string>()) : null;

        // A plain group begins again when its last member has left.
        MayRewind = wish is { Queue: not null, Durable: null };
    }

    public string Name { get; }

    public List<Channel> Channels { get; }

    public StanSubscription Wish { get; }

    public Destination Owed { get; }

    public bool IsWildcard => Wish.Channel != Channels[0].Name;

    /// <summary>When a subscriber first learned that it exists; null until then.</summary>
    public TimeSpan? ConfirmedAt { get; private set; }

    /// <summary>When it was given up; null while it is owed messages.</summary>
    public TimeSpan? RetiredAt { get; private set; }

    /// <summary>Whether its position may go back, so that messages come again as new ones.</summary>
    public bool MayRewind { get; private set; }

    /// <summary>Whether messages that a move has put ahead of it have yet to come.</summary>
    public bool OwesMove => _owedAgain.Count > 0;

    /// <summary>The most by which the clocks of two servers differ.</summary>
    private TimeSpan Skew => TimeSpan.FromSeconds(_world.Workloads.Any(static workload => workload is NemesisWorkload) ? 4.5 : 0.5);

    public void Confirm()
    {
        if (ConfirmedAt is not null)
        {
            return;
        }

        ConfirmedAt = _world.Now;
        foreach (var channel in Channels)
        {
            channel.Readers.Add(this);
            channel.Messages.ForEach(message => Offer(channel, message));
        }
    }

    /// <summary>Owes a message, allows it or does neither, by the start position. That was resolved between the first request and the first answer.</summary>
    public void Offer(Channel channel, Message message)
    {
        var sequence = channel.SequenceOf(message);
        var (isOwed, isBefore) = Wish.Start switch
        {
            StartPosition.First => (true, false),
            StartPosition.NewOnly => (false, message.AcknowledgedAt < _askedAt),
            StartPosition.LastReceived => (false, sequence < _newestSeen),
            StartPosition.Sequence => (sequence >= Wish.StartSequence, sequence < Wish.StartSequence),
            _ => (message.SentAt > ConfirmedAt - Wish.StartAgo + Skew, message.AcknowledgedAt < _askedAt - Wish.StartAgo - Skew),
        };
        if (RetiredAt is null && (isOwed || message.SentAt >= ConfirmedAt))
        {
            Owed.Expect(message);
        }
        else if (!isBefore || channel.Resent.Contains(message) || channel.Excused.Count > 0)
        {
            Owed.Allow(message);
        }

        if (channel.Excused.TryGetValue(message, out var reason))
        {
            Excuse(message, reason);
        }
    }

    public void Excuse(Message message, string reason)
    {
        _done.Add(message);
        _owedAgain.RemoveAll(owed => owed == message);
        Owed.Excuse(message, reason);
    }

    /// <summary>Lets all messages come as new ones.</summary>
    public void Rewind()
    {
        MayRewind = true;
        _owedAgain.Clear();
        Channels.ForEach(channel => channel.Messages.ForEach(Owed.Allow));
    }

    /// <summary>
    /// Owes again what a confirmed move has put ahead of it and what has not come since the move was first asked for. A later move may take that back.
    /// </summary>
    public void ExpectAgain(long from, TimeSpan askedAt)
    {
        var channel = Channels[0];
        foreach (var (_, message) in channel.Seen.Where(seen => seen.Key >= from && _seenAt.GetValueOrDefault(seen.Value) < askedAt))
        {
            if (!channel.Rules.IsWorkQueue && RetiredAt is null && !channel.Excused.ContainsKey(message))
            {
                _owedAgain.Add(message);
                _givenUpAgain.Remove(message);
            }
        }
    }

    /// <summary>Waits for the messages of <see cref="ExpectAgain"/>, as long as more of them come. A move may put hours of messages ahead of it.</summary>
    public async Task CheckMovesAsync()
    {
        while (Missing() is [var first, ..] missing)
        {
            if (!await _world.EventuallyAsync(() => Task.FromResult(Missing().Count < missing.Count)))
            {
                first.Note(Name, $"is the first of {missing.Count} that have not come again");
                Owed.Report("does not follow its move", first);
                return;
            }
        }

        List<Message> Missing() => _owedAgain.FindAll(owed => !_givenUpAgain.Contains(owed));
    }

    /// <summary>Ends all its debts. Later messages may still come, since a request that deletes it may fail.</summary>
    public void Retire(string reason)
    {
        RetiredAt ??= _world.Now;
        _owedAgain.Clear();
        Owed.Invited.Where(message => !Owed.IsFinished(message)).ToList().ForEach(message => Excuse(message, reason));
    }

    /// <summary>Judges a delivery as it comes, and returns its message; null if it is none of the ledger.</summary>
    public Message? See(StanMessage delivery, string subscriber)
    {
        if (Channels.Find(channel => channel.Name == delivery.Channel) is not { } channel || channel.See(delivery) is not { } message)
        {
            _world.Ledger.Report($"{Owed.Kind}: gets what was never published", $"{Name} gets {Ledger.Excerpt(delivery.Payload)} {delivery}");
            return null;
        }

        message.Note(subscriber, $"sees it {delivery}");
        _lastAckAt.Remove(message);
        _seenAt[message] = _world.Now;
        _owedAgain.RemoveAll(owed => owed == message);

        // A first delivery may come after its repetition, but there are no two first ones.
        if (!delivery.IsRedelivered && !_unflagged.Add((channel.Name, delivery.Sequence)) && !MayRewind)
        {
            Owed.Report("repeated without the flag", message);
        }

        if (_world.Now < message.SentAt + channel.Rules.Delay - Skew)
        {
            Owed.Report("comes before its delay is over", message);
        }

        // A key goes on when its dead letter is stored, which may be read later.
        if (channel.Rules is { OrderBy: not null, MaxDeliveries: 0 } && Wish.Queue is not null && !MayRewind && FindOvertaken(channel, message) is { } earlier)
        {
            message.Note(Name, $"has not acknowledged {earlier}, which has the same key");
            Owed.Report("overtakes a message of its key", message);
        }

        return message;
    }

    public void Acknowledge(StanMessage delivery, Message message, string subscriber)
    {
        Owed.Receive(message.Payload, $"{delivery}");
        Owed.Finish(message, subscriber);
        _done.Add(message);
        _lastAckAt[message] = _world.Now;
        delivery.Acknowledge();
    }

    /// <summary>Counts a dead letter of this reader as the arrival of its message at a destination.</summary>
    public void TakeLetter(StanMessage letter, Destination destination)
    {
        var origin = HttpUtility.ParseQueryString(letter.Reply.Split('?')[^1]);
        if (origin["durable"] == Wish.Durable && destination.Receive(Channels[0].Unwrap(letter.Payload), $"as the letter {letter.Reply}") is { } message)
        {
            _world.Ledger.Count("streaming: dead letters");
            if (destination == Owed)
            {
                _firstLetterAt.TryAdd(message, _world.Now);
                _givenUpAgain.Add(message);
            }

            if (int.Parse(origin["deliveries"]!, provider: null) < Channels[0].Rules.MaxDeliveries)
            {
                destination.Report("is given up too early", message);
            }
        }
    }

    /// <summary>Opens the twin of its destination in a restored backup.</summary>
    public Destination InBackup(RestoredBackup backup)
    {
        ConfirmAcks();
        var twin = Owed.InBackup(backup);
        twin.Circumstance = message => _firstLetterAt.TryGetValue(message, out var readAt) && MayBeStoredDuring(backup, readAt)
            ? "on its way between its channel and the letters"
            : Owed.Circumstance!(message);
        return twin;
    }

    /// <summary>A letter is read moments after it is stored, unless a fault is in the way.</summary>
    private static bool MayBeStoredDuring(RestoredBackup backup, TimeSpan readAt)
    {
        var soonAfter = backup.EndedAt + TimeSpan.FromSeconds(1);
        return readAt > backup.BegunAt && (readAt <= soonAfter || backup.Original.Troubles.AreBetween(backup.BegunAt - TimeSpan.FromSeconds(5), soonAfter));
    }

    /// <summary>
    /// NATS Streaming confirms no ack. But a lost one brings its message again or makes it a letter, unless the message or the position is gone. So an ack
    /// after which neither has happened was stored, and soon if nothing failed at that time.
    /// </summary>
    private void ConfirmAcks()
    {
        if (RetiredAt is not null || MayRewind)
        {
            return;
        }

        foreach (var (message, at) in _lastAckAt)
        {
            if (!_firstLetterAt.ContainsKey(message) && !Channels.Exists(channel => channel.Excused.ContainsKey(message) || channel.Resent.Contains(message))
                && !_world.Sites.Exists(site => site.Troubles.AreBetween(at - Recovery, at + AckTime) || site.LineTroubles.AreBetween(at, at + AckTime)))
            {
                Owed.ConfirmAck(message, at + AckTime);
            }
        }
    }

    private Message? FindOvertaken(Channel channel, Message message) => channel.Messages.Find(other =>
        other.AcknowledgedAt < message.SentAt && channel.KeyOf(other) == channel.KeyOf(message) && !_done.Contains(other));
}
