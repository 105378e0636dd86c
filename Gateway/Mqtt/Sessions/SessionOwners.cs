using System.Globalization;
using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>The connection that has a session on this server, or is about to claim it.</summary>
internal interface ISessionOwner
{
    /// <summary>The version of the session that it has written last; 0 until it has claimed it.</summary>
    ulong Version { get; }

    /// <summary>Null until it has claimed the session.</summary>
    Session? Session { get; }

    /// <summary>Ends the connection. Completes when the session is saved, and its will is published. Any thread.</summary>
    Task EndAsync(ReasonCode reason);

    /// <summary>Ends the connection for a new one, once it has handled the packets that have arrived. Completes as <see cref="EndAsync"/>.</summary>
    Task HandOverAsync();

    /// <summary>Takes the reply to one of the client's requests. On the thread of the responder.</summary>
    void Reply(string request, in PublishedMessage message);

    /// <summary>Sends a value to the subscription with a filter, if that has missed it. Any thread.</summary>
    void OfferRetained(string filter, LateValue value);
}

/// <summary>
/// Gives each session of an account to one connection in the cluster. The record says which server has it. A server that wants it asks that one to let go,
/// which saves what the client has done, and then replaces the record. A server that did not answer can no longer write, and finds that out. Any thread.
/// </summary>
internal sealed class SessionOwners(AccountStores stores, string server) : IInternalSubscriber
{
    private const string Prefix = "$MQTT.server.";

    private const int MaxTries = 8;

    /// <summary>A longer delay of a will is left to the sweeper, and needs no timer.</summary>
    private const int LongestTimerMilliseconds = 60_000;

    private readonly string _replyPrefix = $"{Encoding.ASCII.GetString(SubjectRules.MqttAnswerPrefix)}{server}.reply.";
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ISessionOwner> _owners = new(StringComparer.Ordinal);
    private readonly AwaitedReplies<string, bool> _asked = new();
    private long _askedCount;

    /// <summary>The subjects to subscribe this object to: one by which other servers see that this one lives, and those on which they reach it.</summary>
    public string[] Subjects => [$"{Prefix}{server}", $"{Prefix}{server}.>", $"{_replyPrefix}>"];

    /// <summary>The id of this server.</summary>
    public string Server => server;

    public ISessionOwner[] All
    {
        get
        {
            lock (_gate)
            {
                return [.. _owners.Values];
            }
        }
    }

    private TimeSpan ReleaseTimeout => CallTimes.Of(stores.Time).StepTimeout;

    /// <summary>The reply subject that leads to <see cref="ISessionOwner.Reply"/>. It ends in its <see cref="SubjectRules.ResponseOf"/>.</summary>
    public byte[] ReplySubjectOf(string key, string request, byte[] response) => [.. Encoding.ASCII.GetBytes($"{_replyPrefix}{key}.{request}."), .. response];

    public ISessionOwner? Find(string key)
    {
        lock (_gate)
        {
            return _owners.GetValueOrDefault(key);
        }
    }

    /// <summary>Whether a server can be reached, as far as its subscription shows. One that listens to everything does not count.</summary>
    public bool IsReachable(string other) => stores.Publishers.HasSubscriber($"{Prefix}{other}");

    /// <summary>Makes a connection the owner of a session, which it gives back with <see cref="Remove"/> whatever happens.</summary>
    /// <param name="key">The session's key.</param>
    /// <param name="owner">The connection.</param>
    /// <param name="fresh">The record of a new session of this client.</param>
    /// <param name="isCleanStart">Whether an earlier session is discarded.</param>
    /// <returns>The session, and whether it is an earlier one.</returns>
    public async Task<(StoredSession Session, bool IsPresent)> ClaimAsync(string key, ISessionOwner owner, SessionRecord fresh, bool isCleanStart)
    {
        ISessionOwner? former;
        lock (_gate)
        {
            former = _owners.GetValueOrDefault(key);
            _owners[key] = owner;
        }

        if (former is not null)
        {
            await former.HandOverAsync();
        }

        for (var tries = 0; tries < MaxTries; tries++)
        {
            var stored = await AwaitWillAsync(await stores.Sessions.ReadAsync(key));
            if (stored.Record?.Server is { } other && other != server && await AskToReleaseAsync(other, key))
            {
                stored = await stores.Sessions.ReadAsync(key);
            }

            var now = stores.Sessions.Now;
            var earlier = stored.Record is { Server: not null } abandoned ? abandoned.Leave(now) : stored.Record;
            var isPresent = earlier is not null && !isCleanStart && !(earlier.End <= now);
            var record = (isPresent ? earlier! : fresh).In(stores.Log.Id) with
            {
                Expiry = fresh.Expiry,
                Will = fresh.Will,
                Epoch = fresh.Epoch,
                Server = server,
                Left = 0,
                WasOverLimit = false,
            };
            var will = earlier?.Will is { } last && (!isPresent || last.IsTaken || earlier.WillDue <= now) ? last : null;
            if (will is not null)
            {
                // A refusal after the will would repeat it at each try. And the session must not expire between the tries of its client.
                stores.Sessions.ThrowIfTooLarge(record);
                earlier = isPresent ? earlier! with { Left = now } : earlier;
            }

            if (await ClearForClaimAsync(stored, earlier, will) is not { } cleared)
            {
                continue;
            }

            if (await stores.Sessions.TryWriteAsync(key, cleared, record) is { } version)
            {
                return (new StoredSession(key, version, record), isPresent);
            }

            if (will is not null)
            {
                // The will may have taken so long that the client has connected elsewhere, and another try would end that connection.
                break;
            }
        }

        throw new MqttException(ReasonCode.ServerBusy, "other connections keep taking the client id");
    }

    public void Remove(string key, ISessionOwner owner)
    {
        lock (_gate)
        {
            if (_owners.GetValueOrDefault(key) == owner)
            {
                _owners.Remove(key);
            }
        }
    }

    /// <summary>Saves the session of a connection that has ended. Only the server that could do so sees to the will.</summary>
    /// <param name="session">The session.</param>
    /// <param name="isSettled">Whether the store has answered all retained messages of the connection, so that the next one needs no fence.</param>
    /// <param name="onFailed">Is told if a delayed will could not be published, which the sweeper then does.</param>
    public async Task LeaveAsync(Session session, bool isSettled, Action<Exception> onFailed)
    {
        if (isSettled && !session.RetainsWillAtOnce)
        {
            session.EndEpoch();
        }

        var record = await session.LeaveAsync();
        if (record.Will is { IsTaken: true } will)
        {
            var owed = await stores.PublishAsync(will, record.Epoch);

            // With its epoch, each broken connection would leave a fence in the stream for a day.
            var epoch = isSettled && owed is null ? 0 : record.Epoch;
            await stores.Sessions.TryWriteAsync(session.Key, session.Version, record with { Will = owed, Epoch = epoch });
        }
        else if (record.WillDue - record.Left is <= LongestTimerMilliseconds and long delay)
        {
            _ = PublishLaterAsync(new StoredSession(session.Key, session.Version, record), TimeSpan.FromMilliseconds(delay), onFailed);
        }
    }

    /// <summary>Takes the will of one version of a session and publishes it, unless the session has changed meanwhile.</summary>
    /// <returns>False if copies of it are still owed.</returns>
    public async Task<bool> PublishWillAsync(StoredSession session) => !(await AbandonAsync(session, session.Record!, session.Record!.Will)).IsOwed;

    /// <summary>Replaces one version of a session by a record whose client is away, and fences its last connection; false if the session has changed.</summary>
    /// <param name="session">The version to replace.</param>
    /// <param name="record">The new record.</param>
    /// <param name="will">Its will if that is due, which is then taken and published.</param>
    public async Task<bool> TryAbandonAsync(StoredSession session, SessionRecord record, WillRecord? will) =>
        (await AbandonAsync(session, record, will)).IsReplaced;

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        switch (Encoding.UTF8.GetString(message.Subject).Split('.'))
        {
            // Only servers speak of sessions. A client here is not one, and one elsewhere needs the permission to publish to these subjects.
            case [_, _, _, "release", var key, var asker, var number] when message.Publisher is { Kind: not ConnectionKind.Client }:
                _ = ReleaseAsync(key, $"{Prefix}{asker}.released.{number}");
                break;
            case [_, _, _, "released", var number]:
                _asked.Answer(number, true);
                break;
            case [_, _, _, "reply", var key, var request, ..]:
                Find(key)?.Reply(request, message);
                break;
        }
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each message is acted on when it arrives.
    }

    /// <summary>Fences the last connection of a session and stores its due will, for which the record of the next one has no place.</summary>
    /// <returns>The version to replace; null if the session has changed.</returns>
    private async Task<ulong?> ClearForClaimAsync(StoredSession session, SessionRecord? record, WillRecord? will)
    {
        await stores.Retained.FenceAsync(session.Record);
        if (will is null)
        {
            return session.Version;
        }

        var taken = TakeWill(record!, will);
        var version = await stores.Sessions.TryWriteAsync(session.Key, session.Version, taken);
        if (version is not null && !await stores.TryPublishLastAsync(taken.Will!, taken.Epoch, isRepeated: will.IsTaken))
        {
            // A copy that is in doubt must not come after the client's next values.
            await stores.Retained.FenceAsync(taken);
        }

        return version;
    }

    /// <summary>A retained will gets an epoch of its own, since that of its connection is fenced.</summary>
    private SessionRecord TakeWill(SessionRecord record, WillRecord will) => record with
    {
        Will = will.Take(stores.Sessions.Now),
        Epoch = will.Owed is null && MqttRetainHeader.IsSet(will.Headers) ? stores.NewEpoch() : record.Epoch,
    };

    private async Task<(bool IsReplaced, bool IsOwed)> AbandonAsync(StoredSession session, SessionRecord record, WillRecord? will)
    {
        var next = will is null ? record : TakeWill(record, will);
        if (await stores.Sessions.TryWriteAsync(session.Key, session.Version, next) is not { } version)
        {
            return (false, false);
        }

        // The stream takes the fence and the will in this order. Subscribers need not wait for a fence that fails.
        var fencing = stores.Retained.FenceAsync(record);
        var owing = will is null ? Task.FromResult(false) : PublishAsync(will.IsTaken);
        await Task.WhenAll(fencing, owing);
        return (true, await owing);

        async Task<bool> PublishAsync(bool isRepeated)
        {
            var owed = await stores.PublishAsync(next.Will!, next.Epoch, isRepeated);
            return await stores.Sessions.TryWriteAsync(session.Key, version, next with { Will = owed }) is not null && owed is not null;
        }
    }

    private async Task PublishLaterAsync(StoredSession session, TimeSpan delay, Action<Exception> onFailed)
    {
        try
        {
            await Task.Delay(delay, stores.Time);
            await PublishWillAsync(session);
        }
        catch (Exception exception)
        {
            onFailed(exception);
        }
    }

    /// <summary>Gives a server that has taken a will some time to store it, so that it comes once and before the client's next messages.</summary>
    private async Task<StoredSession> AwaitWillAsync(StoredSession session)
    {
        var (begun, pauses) = (stores.Time.GetTimestamp(), CallTimes.Of(stores.Time).CallPauses());
        while (session.Record is { Will.IsTaken: true } && stores.Time.GetElapsedTime(begun) < ReleaseTimeout)
        {
            await Task.Delay(pauses.Next(), stores.Time);
            session = await stores.Sessions.ReadAsync(session.Key);
        }

        return session;
    }

    /// <summary>Waits until another server has let go of a session, or the time is up. False if that server is gone.</summary>
    private async Task<bool> AskToReleaseAsync(string other, string key)
    {
        if (!IsReachable(other))
        {
            return false;
        }

        var number = Interlocked.Increment(ref _askedCount).ToString(CultureInfo.InvariantCulture);
        using var asked = _asked.Expect(number);
        stores.Publishers.SendWithHeaders($"{Prefix}{other}.release.{key}.{server}.{number}", headers: [], payload: []);
        await ((Task)asked.Reply).WaitAsync(ReleaseTimeout, stores.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return true;
    }

    private async Task ReleaseAsync(string key, string answer)
    {
        // A connection that is still claiming the session has nothing to save, and may itself be waiting for the server that asks.
        if (Find(key) is { Version: > 0 } owner)
        {
            await owner.HandOverAsync();
        }

        stores.Publishers.SendWithHeaders(answer, headers: [], payload: []);
    }
}
