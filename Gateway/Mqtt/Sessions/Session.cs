using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// The session of a connected client, and how it is saved. State that QoS 2 depends on is saved before the client is answered. Other progress is saved a moment
/// later, so after a crash the newest messages of QoS 1 come again. Session.Sending.cs sends the messages. Any thread.
/// </summary>
internal sealed partial class Session : IDisposable
{
    /// <summary>Most refused messages of QoS 2 whose repetition is recognised: as many as a client may have open.</summary>
    private const int MaxRefusals = 1024;

    private static readonly TimeSpan SaveDelay = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly SubscriptionIndex _index = new();
    private readonly AccountStores _stores;
    private readonly SessionWriter _writer;
    private readonly ClientOutput _output;
    private readonly Action<Exception> _fail;
    private readonly SharedCall<bool> _save;
    private readonly Dictionary<ushort, long> _received;

    /// <summary>See <see cref="SessionRecord.Attempts"/>. The oldest comes first.</summary>
    private readonly OrderedDictionary<ushort, AttemptRecord> _attempts;

    /// <summary>The version of the record when this connection claimed it.</summary>
    private readonly ulong _epoch;

    /// <summary>The fields of the record that only a CONNECT and a DISCONNECT change.</summary>
    private SessionRecord _record;

    private ulong _version;
    private ITimer? _saveTimer;
    private bool _isSaveDue;
    private bool _hasLackedRoom;
    private bool _isEnded;
    private bool _hasLeft;
    private bool _isWillDenied;

    /// <param name="stored">The session, as this server has just claimed it.</param>
    /// <param name="stores">The stores of its account.</param>
    /// <param name="writer">Writes its record.</param>
    /// <param name="output">The way to its client.</param>
    /// <param name="window">Most deliveries that the client has not completed.</param>
    /// <param name="fail">Ends the connection, because something that runs beside its read loop has failed.</param>
    public Session(StoredSession stored, AccountStores stores, SessionWriter writer, ClientOutput output, int window, Action<Exception> fail)
    {
        (Key, _version, _record, _stores, _output, _window, _fail) = (stored.Key, stored.Version, stored.Record!, stores, output, window, fail);
        (_read, _lastId, _received, _save) = (_record.Position, _record.LastId, new(_record.Received ?? []), new(WriteAsync));
        (IsPersistent, _epoch, _attempts, _writer) = (_record.Expiry > 0, stored.Version, new(_record.Attempts ?? []), writer);
        SetDenied(IsPersistent ? (_record.Denied ?? []).Intersect(Right.Deny, StringComparer.Ordinal) : Right.Deny);
        (_passes, _lastSkipped) = (_record.Passes ?? [], _record.LastSkipped);
        _served = Array.ConvertAll(
            _record.Served ?? [], static one => (new SessionSubscription(one.Subscription, TopicFilter.Parse(one.Subscription.Filter)!), one.Pass));
        _servedUntil = _record.Subscriptions.Where(static one => one.ServedAfter is not null).Select(static one => one.Since)
            .Concat(_passes.Select(static pass => pass.Until)).Concat(_served.Select(static one => one.Pass.Until)).DefaultIfEmpty().Max();
        foreach (var sent in _record.Sent)
        {
            _inFlight[sent.Id] = new Delivery(sent) { Order = ++_deliveryCount };
        }

        // No PUBREL may wait behind a message for which the window has no room.
        foreach (var sent in _record.Sent.OrderByDescending(one => one.IsReleased && _inFlight.Count > window))
        {
            _resends.Enqueue(_inFlight[sent.Id]);
        }
    }

    public string Key { get; }

    /// <summary>The version of the record that this server has written last.</summary>
    public ulong Version => Volatile.Read(ref _version);

    /// <summary>Whether the session outlives its connection.</summary>
    public bool IsPersistent { get; }

    /// <summary>The subscriptions. They change on the client's read loop only, and are listed again after each change.</summary>
    public SessionSubscription[] Subscriptions => _index.All;

    public int SubscriptionCount => _index.Count;

    /// <summary>Whether the session's messages are marked with their origin, because a subscription does not want its own (No Local).</summary>
    public bool MarksOrigin { get; private set; }

    /// <summary>The number of the client's messages of QoS 2 that it has not released.</summary>
    public int ReceivedCount
    {
        get
        {
            lock (_gate)
            {
                return _received.Count;
            }
        }
    }

    /// <summary>Null without a will.</summary>
    public string? WillSubject => _record.Will?.Subject;

    /// <summary>Whether the end of the connection publishes a retained will without a delay.</summary>
    public bool RetainsWillAtOnce =>
        !_isWillDenied && _record is { Will: { } will } record && Math.Min(will.Delay, record.Expiry) == 0 && MqttRetainHeader.IsSet(will.Headers);

    /// <inheritdoc cref="SubscriptionIndex.FindCandidates"/>
    public ReadOnlySpan<SessionSubscription> FindCandidates(scoped ReadOnlySpan<byte> subject) => _index.FindCandidates(subject);

    /// <summary>Completes when the session, as it is now, is stored.</summary>
    /// <exception cref="MqttException">It is not, or may not be.</exception>
    public Task SaveAsync() => _save.CallAsync();

    /// <summary>
    /// Notes a message of QoS 2 from the client. Returns null if the session has stored it already; otherwise the id under which it is to be stored, which
    /// is the same as on an earlier try that a crash has left in doubt, or whose refusal the client has missed.
    /// </summary>
    /// <param name="packetId">Its packet id.</param>
    /// <param name="checksum">See <see cref="AttemptRecord.Checksum"/>.</param>
    /// <param name="isDuplicate">Whether the client says that it has sent the message before.</param>
    public long? Receive(ushort packetId, uint checksum, bool isDuplicate)
    {
        lock (_gate)
        {
            var former = _attempts.GetValueOrDefault(packetId);
            var isSame = former.Id != 0 && former.Checksum == checksum;

            // A device that has lost its state uses an unreleased packet id for another message. So does one whose refusal a crash has left in doubt.
            var isOther = former.Id != 0 && !isSame;
            if (_received.TryGetValue(packetId, out var known) && !isOther)
            {
                return known == 0 ? null : known;
            }

            var id = isSame && isDuplicate ? former.Id : Chance.Random.NextInt64(1, long.MaxValue);
            _attempts.Remove(packetId);
            if (IsPersistent)
            {
                _attempts[packetId] = new AttemptRecord(id, checksum);
            }

            return _received[packetId] = id;
        }
    }

    /// <summary>Frees the packet id of a message that a stream has refused. Others have stored it, so its id is kept in case the answer is lost.</summary>
    public void Refuse(ushort packetId)
    {
        lock (_gate)
        {
            _received.Remove(packetId);
            if (_attempts.Count > _received.Count + Math.Min(MaxRefusals, _stores.Sessions.MaxUnreleased(isVersion5: true)))
            {
                _attempts.Remove(_attempts.Keys.First(id => !_received.ContainsKey(id)));
            }
        }
    }

    /// <summary>Notes that a message of <see cref="Receive"/> is stored.</summary>
    public void Confirm(ushort packetId)
    {
        lock (_gate)
        {
            if (_received.ContainsKey(packetId))
            {
                _received[packetId] = 0;
                SaveSoon();
            }
        }
    }

    /// <summary>Forgets a packet id, which the client may then use for a new message; false if it is not known.</summary>
    public bool Release(ushort packetId)
    {
        lock (_gate)
        {
            _attempts.Remove(packetId);
            return _received.Remove(packetId);
        }
    }

    /// <summary>Takes what a DISCONNECT says.</summary>
    public void Disconnect(bool keepsWill, uint? expiry)
    {
        lock (_gate)
        {
            _record = _record with { Will = keepsWill ? _record.Will : null, Expiry = expiry ?? _record.Expiry };
        }
    }

    /// <summary>Leaves the will out of the stored record for as long as it is denied, since after a crash any server publishes the one that it finds.</summary>
    public void DenyWill(bool isDenied)
    {
        lock (_gate)
        {
            // A session must not be saved before it has its subscriptions.
            if (_isWillDenied == isDenied || _savedFilterBytes is null)
            {
                return;
            }

            _isWillDenied = isDenied;
            SaveSoon();
        }

        _ = Task.Run(SaveIfDueAsync);
    }

    /// <summary>Notes that no retained message of this connection is on its way any more, so the next connection needs no fence.</summary>
    public void EndEpoch()
    {
        lock (_gate)
        {
            _record = _record with { Epoch = 0 };
        }
    }

    /// <summary>Stops sending. Nothing reaches the client from here once the task has completed.</summary>
    public Task StopAsync()
    {
        lock (_gate)
        {
            Advance();
            (_isEnded, _isBehind) = (true, true);
        }

        _stopping.Cancel();
        _stores.Log.Set(this, [], end: 0);
        _wake.Set();
        return _sending;
    }

    /// <summary>Saves the session as one whose client is away, and returns it. A will that is due at once is taken, and the caller publishes it.</summary>
    public async Task<SessionRecord> LeaveAsync()
    {
        lock (_gate)
        {
            var now = _stores.Sessions.Now;
            var left = Snapshot(mayBeChanges: false).Leave(now);
            (_record, _hasLeft) = (left.WillDue <= now ? left with { Will = left.Will!.Take(now) } : left, true);
        }

        await SaveAsync();
        return _record;
    }

    /// <summary>Finds out why the connection has lost its session, or a shared subscription. Only a limit takes the latter and leaves the session.</summary>
    public async Task<MqttException> ExplainLossAsync(bool isOfShare)
    {
        var reading = Volatile.Read(ref _isEnded) ? Task.FromResult(default(StoredSession)) : _stores.Sessions.ReadAsync(Key);
        await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var stored = reading.IsCompletedSuccessfully ? (await reading).Record : null;
        return stored is not null && (stored.WasOverLimit || (isOfShare && stored.Server == _record.Server))
            ? new MqttException(ReasonCode.QuotaExceeded, "the client leaves a message unacknowledged, with more than mqtt.max_waiting behind it")
            : new MqttException(ReasonCode.SessionTakenOver, "another server has changed the session");
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isEnded = true;
            _saveTimer?.Dispose();
        }

        _stopping.Dispose();
    }

    private async Task<bool> WriteAsync()
    {
        SessionRecord record;
        int filterBytes;
        lock (_gate)
        {
            (_isSaveDue, filterBytes) = (false, _filterBytes);
            record = _hasLeft ? _record : Snapshot(_writer.HasList);
        }

        var version = await _writer.TryWriteAsync(Version, record, grows: filterBytes > _savedFilterBytes && record.Subscriptions.Length > 0)
            ?? throw await ExplainLossAsync(isOfShare: false);
        Volatile.Write(ref _version, version);
        lock (_gate)
        {
            (_savedFilterBytes, _hasLackedRoom) = (filterBytes, false);
        }

        return true;
    }

    /// <summary>Under the lock.</summary>
    private ulong FindPosition()
    {
        Advance();
        var next = _queue.FirstOrDefault(static waiting => waiting is { IsRetained: false, Again: null, IsCopy: false, Member: null });
        return next is null ? _read : next.Message.Sequence - 1;
    }

    /// <summary>Under the lock.</summary>
    private SessionRecord Snapshot(bool mayBeChanges)
    {
        var (subscriptions, list) = RecordSubscriptions(mayBeChanges);
        return KeepUnsent(_record with
        {
            Will = _isWillDenied ? null : _record.Will,
            Subscriptions = subscriptions,
            List = list,
            Position = FindPosition(),
            Sent = [.. _inFlight.Values.Where(static one => one.Member is null).OrderBy(static one => one.Order).Select(static one => one.Record)],
            LastId = _lastId,
            Received = _received.Count == 0 || !IsPersistent ? null : new(_received),
            Attempts = _attempts.Count == 0 ? null : new(_attempts),
            Denied = _denied.Length > 0 ? _denied : null,
        });
    }

    /// <summary>Under the lock. A session that is not persistent is saved too, since its stored position keeps the log from dropping its messages.</summary>
    private void SaveSoon()
    {
        if (!_isSaveDue && !_isEnded)
        {
            _isSaveDue = true;
            _saveTimer ??= _stores.Time.CreateTimer(
                static session => _ = ((Session)session!).SaveIfDueAsync(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _saveTimer.Change(SaveDelay, Timeout.InfiniteTimeSpan);
        }
    }

    private async Task SaveIfDueAsync()
    {
        try
        {
            if (Volatile.Read(ref _isSaveDue) && !Volatile.Read(ref _isEnded))
            {
                await SaveAsync();
            }
        }
        catch (MqttException exception) when (exception.LacksRoom && !_hasLackedRoom)
        {
            // The write may have had the new filters of a SUBSCRIBE, which are taken back now.
            lock (_gate)
            {
                _hasLackedRoom = true;
                SaveSoon();
            }
        }
        catch (Exception exception)
        {
            _fail(exception);
        }
    }
}
