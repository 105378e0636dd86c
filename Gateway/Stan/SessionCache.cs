using System.Collections.Concurrent;
using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Caches the open sessions of one account that this gateway has seen. An entry is valid as long as <paramref name="isCurrent"/> says that the gateway is
/// registered: a session's grain does not end the session before every registered gateway has dropped it. Misses are not cached: an unknown client is always
/// looked up at its grain.
/// </summary>
internal sealed class SessionCache(IGrainFactory grains, Func<bool> isCurrent, TimeProvider time, StanKeys? keys = null)
{
    private readonly ConcurrentDictionary<string, GatewaySession> _byConnId = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, GatewaySession> _byClientId = new(StringComparer.Ordinal);
    private int _removeCount;

    /// <summary>Maps the account's names to the cluster's.</summary>
    public StanKeys Keys { get; } = keys ?? StanKeys.Global;

    /// <summary>How long to wait for an unknown client's session to appear.</summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>A counter that is incremented before and after sessions are removed, for <see cref="HasKeptAll"/>.</summary>
    public int Removals => Volatile.Read(ref _removeCount);

    private TimeSpan Pause => CallTimes.Of(time).FirstPause * 2;

    /// <summary>Whether every session that was found after <see cref="Removals"/> had this value is open still.</summary>
    public bool HasKeptAll(int removals) => Removals == removals && isCurrent();

    /// <summary>Finds a cached session as a publish names it: by connID if there is one, else by client id.</summary>
    public bool TryFind(ReadOnlySpan<byte> connId, ReadOnlySpan<byte> clientId, out GatewaySession? session)
    {
        if (!isCurrent())
        {
            session = null;
            return false;
        }

        Span<char> characters = stackalloc char[128];
        var prefix = Keys.Prefix.Length;
        if (prefix + Math.Max(connId.Length * 2, clientId.Length) > characters.Length)
        {
            return connId.IsEmpty
                ? _byClientId.TryGetValue(Keys.Client(Encoding.UTF8.GetString(clientId)).Value, out session)
                : _byConnId.TryGetValue(Keys.Connection(connId).Hex, out session);
        }

        Keys.Prefix.CopyTo(characters);
        if (!connId.IsEmpty)
        {
            Convert.TryToHexStringLower(connId, characters[prefix..], out var count);
            return _byConnId.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(characters[..(prefix + count)], out session);
        }

        var length = Encoding.UTF8.GetChars(clientId, characters[prefix..]);
        return _byClientId.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(characters[..(prefix + length)], out session);
    }

    public GatewaySession Add(SessionInfo info)
    {
        var session = new GatewaySession(info.Client, info.Session, info.ConnId, info.User);
        _byClientId[info.Client.Value] = session;
        if (!info.ConnId.IsNone)
        {
            _byConnId[info.ConnId.Hex] = session;
        }

        return session;
    }

    public void Remove(SessionInfo info)
    {
        Interlocked.Increment(ref _removeCount);
        Drop(info);
        Interlocked.Increment(ref _removeCount);
    }

    /// <summary>Whether a session is in the cache. It may have ended while the gateway was not registered.</summary>
    public bool Knows(ConnId connId) => _byConnId.ContainsKey(connId.Hex);

    /// <summary>Drops all cached sessions.</summary>
    public void Clear()
    {
        Interlocked.Increment(ref _removeCount);
        _byClientId.Clear();
        _byConnId.Clear();
        Interlocked.Increment(ref _removeCount);
    }

    /// <summary>
    /// Finds the open session of a request's sender: by connID, or by client id if there is no connID. Waits a while for a session that is not known yet.
    /// That time counts from <paramref name="arrived"/>, so that requests which wait in line do not add up their times.
    /// </summary>
    public async Task<GatewaySession?> WaitForAsync(ClientId client, ConnId connId = default, long? arrived = null, CancellationToken givenUp = default)
    {
        var start = arrived ?? time.GetTimestamp();
        while (true)
        {
            // The client's grain comes first: it is active while the session is open, so it answers while a database of the sessions is away.
            var found = await FindAsync(client, givenUp);
            if (!connId.IsNone && found?.ConnId != connId)
            {
                found = await FindAsync(connId, givenUp);
            }

            if (found is not null || time.GetElapsedTime(start) >= Timeout)
            {
                return found;
            }

            await Task.Delay(Pause, time, givenUp);
        }
    }

    /// <summary>Finds a client's open session, at its grain if need be. An invalid client id gives null without a grain call.</summary>
    public async Task<GatewaySession?> FindAsync(ClientId client, CancellationToken givenUp = default)
    {
        if (!client.Value.StartsWith(Keys.Prefix, StringComparison.Ordinal) || !StanNames.IsClientId(client.Value[Keys.Prefix.Length..]))
        {
            return null;
        }

        if (isCurrent() && _byClientId.TryGetValue(client.Value, out var session))
        {
            return session;
        }

        return await AskAsync(client, givenUp);
    }

    /// <summary>The open session under a connID, from the grains if need be.</summary>
    public async Task<GatewaySession?> FindAsync(ConnId connId, CancellationToken givenUp = default)
    {
        if (isCurrent() && _byConnId.TryGetValue(connId.Hex, out var session))
        {
            return session;
        }

        if (await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IConnIdGrain>(connId.Hex).FindAsync(), givenUp) is not { } client)
        {
            return null;
        }

        return await AskAsync(client, givenUp) is { } found && found.ConnId == connId ? found : null;
    }

    /// <summary>
    /// Asks the session's grain and caches the session. If any session ended meanwhile, the grain is asked again: it may have been this session, and the answer
    /// may be stale.
    /// </summary>
    private async Task<GatewaySession?> AskAsync(ClientId client, CancellationToken givenUp)
    {
        while (true)
        {
            var removeCount = Volatile.Read(ref _removeCount);
            if (await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(client.Value).FindAsync(), givenUp) is not { } info)
            {
                return null;
            }

            var session = Add(info);
            if (Volatile.Read(ref _removeCount) == removeCount)
            {
                return session;
            }

            Drop(info);
        }
    }

    private void Drop(SessionInfo info)
    {
        if (_byClientId.TryGetValue(info.Client.Value, out var session) && session.Epoch.Value <= info.Session.Value)
        {
            _byClientId.TryRemove(new(info.Client.Value, session));
        }

        if (!info.ConnId.IsNone)
        {
            _byConnId.TryRemove(info.ConnId.Hex, out _);
        }
    }
}

/// <summary>A session that this gateway knows to be open, until it is told otherwise.</summary>
internal sealed class GatewaySession(ClientId client, SessionEpoch epoch, ConnId connId, string user)
{
    public ClientId Client { get; } = client;

    public SessionEpoch Epoch { get; } = epoch;

    public ConnId ConnId { get; } = connId;

    /// <summary>Owner of the session: the name or key that its client logged in with; empty if it has no owner.</summary>
    public string User { get; } = user;

    /// <summary>Whether a restricted user may use the session; null stands for a user without restrictions.</summary>
    public bool IsOpenTo(string? restrictedUser) => restrictedUser is null || User.Length == 0 || User == restrictedUser;
}
