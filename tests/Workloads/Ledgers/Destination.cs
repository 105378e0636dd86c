using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Ledgers;

/// <summary>
/// A place where messages arrive, with all that it is owed. In the end each acknowledged message that it expects must have arrived, or have an excuse that
/// names the request or limit that removed it. Nothing else may arrive.
/// </summary>
public sealed class Destination
{
    private readonly World _world;
    private readonly Account _account;
    private readonly Promise _promise;
    private readonly OrderedDictionary<Message, Claim> _claims = [];
    private readonly Dictionary<string, Message> _newestByKey = [];
    private bool _isClosed;

    internal Destination(World world, string kind, string name, Account account, Promise promise) =>
        (_world, Kind, Name, _account, _promise) = (world, kind, name, account, promise);

    public string Kind { get; }

    public string Name { get; }

    /// <summary>Names a circumstance of a missing or wrong message, which becomes a part of the symptom, so that one known fault hides no other.</summary>
    public Func<Message, string?>? Circumstance { get; set; }

    /// <summary>All messages that may arrive here, oldest first.</summary>
    public IEnumerable<Message> Invited => _claims.Keys;

    /// <summary>Messages that are owed and have not arrived.</summary>
    public IEnumerable<Message> Missing =>
        _claims.Where(static pair => pair.Value.IsOwed(pair.Key) && pair.Value.Arrivals == 0).Select(static pair => pair.Key);

    public bool IsSettled => _isClosed || !Missing.Any();

    /// <summary>Lets a message arrive, and owes it once it is acknowledged. Call it before the publish.</summary>
    public void Expect(Message message) => ClaimOf(message).IsExpected = true;

    /// <summary>Lets a message arrive without owing it, as with core NATS under faults.</summary>
    public void Allow(Message message) => ClaimOf(message);

    /// <summary>Lets a message arrive once more than the promise says, since a client or the operator has sent it again.</summary>
    public void AllowRepeat(Message message) => ClaimOf(message).Sends++;

    /// <summary>Says that a copy of a message may be stored at any later time, so that a receiver that was not owed the original may get it last.</summary>
    public void AllowLateCopy(Message message) => ClaimOf(message).HasLateCopy = true;

    /// <summary>Takes the next arrival for no sign of a circle, since the receiver has held back its ack and the protocol demands the repeat.</summary>
    public void OweRepeat(Message message) => ClaimOf(message).OwedRepeats++;

    /// <summary>Ends the debt of a message. Call it before the request that may remove it, whatever the answer will be, or say since when.</summary>
    public void Excuse(Message message, string reason, TimeSpan? since = null)
    {
        if (ClaimOf(message) is { ExcusedAt: null } claim)
        {
            claim.ExcusedAt = since ?? _world.Now;
            message.Note(Name, $"is not owed it any more: {reason}");
        }
    }

    /// <summary>Notes that a receiver is about to acknowledge a message, so that later backups need not have it.</summary>
    public void Finish(Message message, string by)
    {
        ClaimOf(message).FinishedAt ??= _world.Now;
        message.Note(by, "finishes it");
    }

    /// <summary>Notes that the server has stored a receiver's ack by a time, so that no later backup may deliver the message again.</summary>
    public void ConfirmAck(Message message, TimeSpan at) => ClaimOf(message).AckStoredAt ??= at;

    public bool HasArrived(Message message) => _claims.GetValueOrDefault(message) is { Arrivals: > 0 };

    public bool IsFinished(Message message) => _claims.GetValueOrDefault(message) is { FinishedAt: not null };

    public bool IsDoneInBackup(Message message) => _claims.GetValueOrDefault(message) is { IsDoneInBackup: true };

    /// <summary>Judges an arrival; returns its message, or null if it is none that belongs here.</summary>
    /// <param name="payload">As it came.</param>
    /// <param name="how">For the message's life, such as <c>at sequence 7</c>.</param>
    /// <param name="isFlagged">Whether the protocol has marked it as a redelivery.</param>
    public Message? Receive(ReadOnlySpan<byte> payload, string how, bool isFlagged = false)
    {
        if (_world.Ledger.Find(payload) is not { } message)
        {
            _world.Ledger.Report($"{Kind}: gets what was never published", $"{Name} gets {Ledger.Excerpt(payload)} {how}");
            return null;
        }

        message.Note(Name, $"gets it {how}{(isFlagged ? ", flagged" : "")}");
        _world.Ledger.Count($"arrivals: {Kind}");
        if (!_claims.TryGetValue(message, out var claim))
        {
            var isOfAccount = message.Account == _account || message.SharedWith.Contains(_account);
            Report(isOfAccount ? "gets what is not its own" : Ledger.OfAnotherAccount, message);
            return null;
        }

        if (message.IsRefused)
        {
            Report("gets a refused message", message);
        }

        if (claim.IsDoneInBackup)
        {
            Report("comes again, although its ack was stored before the backup", message);
        }

        if (++claim.Arrivals > 1)
        {
            CheckRepeat(message, claim, isFlagged);
        }
        else if (!claim.MayBeOnlyCopy)
        {
            CheckOrder(message);
        }

        return message;
    }

    /// <summary>Waits until nothing is missing, or it is overdue, and reports what is lost. The ledger does that for all that are left at the end.</summary>
    public async Task DrainAsync()
    {
        await _world.EventuallyAsync(() => Task.FromResult(IsSettled));
        Close();
    }

    /// <summary>Reports what is missing now as lost, as after a stream has been read to its end.</summary>
    public void Close()
    {
        if (!_isClosed)
        {
            Missing.ToList().ForEach(message => Report("lost", message));
            _isClosed = true;
        }
    }

    /// <summary>Closes it without a verdict, as a stop on the way to another destination, which only backups must account for.</summary>
    public void Waive() => _isClosed = true;

    /// <summary>
    /// Opens the twin of this destination in a restored backup. It is owed what was acknowledged before the backup began, and was neither finished nor
    /// excused when that ended. It must not get what had its ack stored before the backup began.
    /// </summary>
    public Destination InBackup(RestoredBackup backup, Promise? promise = null)
    {
        var twin = _world.Ledger.Open($"restored {Kind}", $"{Name} in {backup.Name}", _account, promise ?? _promise);
        twin.Circumstance = Circumstance;
        foreach (var (message, claim) in _claims.Where(pair => pair.Key.SentAt <= backup.EndedAt))
        {
            twin._claims[message] = new Claim
            {
                IsExpected = claim.IsExpected && message.AcknowledgedAt <= backup.BegunAt && !(claim.FinishedAt <= backup.EndedAt)
                    && !(claim.ExcusedAt <= backup.EndedAt),
                IsDoneInBackup = claim.AckStoredAt <= backup.BegunAt,
                WasExcusedInOriginal = claim.ExcusedAt <= backup.EndedAt,
                Sends = claim.Sends,
                HasLateCopy = claim.HasLateCopy,
            };
            if (twin._claims[message].IsDoneInBackup)
            {
                _world.Ledger.Count($"acks that a restore must keep: {Kind}");
            }
        }

        return twin;
    }

    /// <summary>Reports an anomaly of a message here, with its <see cref="Circumstance"/>.</summary>
    public void Report(string anomaly, Message message) => _world.Ledger.Report(
        Circumstance?.Invoke(message) is { } circumstance ? $"{Kind}: {anomaly}, {circumstance}" : $"{Kind}: {anomaly}", $"{message} at {Name}", message);

    private Claim ClaimOf(Message message) => _claims.TryGetValue(message, out var claim) ? claim : _claims[message] = new Claim();

    private void CheckOrder(Message message)
    {
        if (_promise.OrderKey?.Invoke(message) is not { } key)
        {
            return;
        }

        if (!_newestByKey.TryGetValue(key, out var newest) || newest.SentAt <= message.SentAt)
        {
            _newestByKey[key] = message;
        }
        else if (message.AcknowledgedAt <= newest.SentAt)
        {
            message.Note(Name, $"had got {newest} before, which was published later");
            Report("out of order", message);
        }
    }

    private void CheckRepeat(Message message, Claim claim, bool isFlagged)
    {
        if (claim.Arrivals - claim.OwedRepeats > _promise.MostArrivals)
        {
            Report("circles", message);
        }
        else if (_promise.Repeats != Repeats.Allowed && !(_promise.Repeats == Repeats.Flagged && isFlagged) && ++claim.PlainRepeats >= claim.Sends)
        {
            Report(_promise.Repeats == Repeats.Never ? "repeated" : "repeated without the flag", message);
        }
    }

    private sealed class Claim
    {
        public bool IsExpected { get; set; }

        public int Sends { get; set; } = 1;

        public bool HasLateCopy { get; set; }

        public int Arrivals { get; set; }

        public int PlainRepeats { get; set; }

        public int OwedRepeats { get; set; }

        public TimeSpan? FinishedAt { get; set; }

        public TimeSpan? AckStoredAt { get; set; }

        public bool IsDoneInBackup { get; init; }

        public TimeSpan? ExcusedAt { get; set; }

        /// <summary>Whether its original may be gone, or was not owed. The first to arrive may then be a copy, which has no place in the order.</summary>
        public bool MayBeOnlyCopy => (HasLateCopy && !IsExpected) || ((HasLateCopy || Sends > 1) && (ExcusedAt is not null || WasExcusedInOriginal));

        /// <summary>Whether the destination that was backed up has excused it.</summary>
        public bool WasExcusedInOriginal { get; init; }

        public bool IsOwed(Message message) => IsExpected && message.AcknowledgedAt is not null && ExcusedAt is null;
    }
}
