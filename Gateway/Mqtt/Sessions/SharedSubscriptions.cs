using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// The shared subscriptions of an account that have members at this server, and the notices by which servers tell each other of their changes. A notice
/// only saves time, so it may be lost. Any thread.
/// </summary>
internal sealed class SharedSubscriptions(AccountStores stores, SessionOwners owners, CurrentSettings settings, ILogger logger) : IInternalSubscriber
{
    private const string Prefix = "$MQTT.server.shares.";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, SharedSubscription> _open = new(StringComparer.Ordinal);

    /// <summary>For each connection whose shared subscriptions are only queue groups, the call that makes it a member of the stored ones.</summary>
    private readonly Dictionary<ISessionOwner, Func<Task>> _upgrades = [];

    /// <summary>The subject to subscribe this object to.</summary>
    public string Subject => $"{Prefix}{Server}.>";

    public string Server => owners.Server;

    public int MaxWaiting => settings.Options.Mqtt.MaxWaiting;

    public bool IsReachable(string server) => server == Server || owners.IsReachable(server);

    /// <summary>Sets what is called for a connection once the level is raised; null for nothing.</summary>
    public void SetUpgrade(ISessionOwner connection, Func<Task>? upgrade)
    {
        lock (_gate)
        {
            _upgrades.Remove(connection);
            if (upgrade is not null)
            {
                _upgrades[connection] = upgrade;
            }
        }
    }

    /// <summary>Adds a member, which joins with the next write of the record.</summary>
    public ShareMember Add(string filter, Func<SharedSubscription, ShareMember> create)
    {
        lock (_gate)
        {
            var share = Open(filter);
            var member = create(share);
            share.Members.Add(member);
            share.MemberIds.Add(member.Id);
            return member;
        }
    }

    /// <summary>Whether a member is at this server.</summary>
    public bool Has(string key, long id)
    {
        lock (_gate)
        {
            return _open.GetValueOrDefault(key)?.MemberIds.Contains(id) == true;
        }
    }

    /// <summary>Has <see cref="ShareDraft.Dismiss"/> called soon. If that fails, the next sweep finds the member again.</summary>
    public void Dismiss(string filter, Dismissal dismissal)
    {
        SharedSubscription share;
        lock (_gate)
        {
            share = Open(filter);
            share.Dismissals[dismissal.Id] = dismissal;
        }

        share.Wake();
    }

    /// <summary>Called before each sweep.</summary>
    public void Tend()
    {
        SharedSubscription[] shares;
        lock (_gate)
        {
            shares = [.. _open.Values];
        }

        Array.ForEach(shares, static share => share.Tend());
    }

    /// <summary>Upgrades the connections that wait for the level, if it can be raised now.</summary>
    public async Task UpgradeAsync()
    {
        Func<Task>[] upgrades;
        lock (_gate)
        {
            upgrades = [.. _upgrades.Values];
        }

        if (upgrades.Length > 0 && await stores.TryRaiseLevelAsync())
        {
            await Task.WhenAll(upgrades.Select(static upgrade => upgrade()));
        }
    }

    /// <summary>The members of a shared subscription at this server, and the dismissals since the last call.</summary>
    public (ShareMember[] Members, Dismissal[] Dismissals) TakeWork(SharedSubscription share)
    {
        lock (_gate)
        {
            Dismissal[] dismissals = [.. share.Dismissals.Values];
            share.Dismissals.Clear();
            return ([.. share.Members], dismissals);
        }
    }

    /// <summary>Forgets the members that are over, and then the shared subscription if it has no work here.</summary>
    public bool TryClose(SharedSubscription share)
    {
        lock (_gate)
        {
            if (share.Members.RemoveAll(static member => member.IsOver) > 0)
            {
                share.MemberIds.IntersectWith(share.Members.Select(static member => member.Id));
            }

            var isIdle = share.Members.Count == 0 && share.Dismissals.Count == 0;
            if (isIdle && _open.GetValueOrDefault(share.Key) == share)
            {
                _open.Remove(share.Key);
            }

            return isIdle;
        }
    }

    /// <summary>Calls <see cref="SharedSubscription.Hear"/> at other servers.</summary>
    public void Tell(IEnumerable<string> servers, string key, bool isWaiting)
    {
        foreach (var server in servers)
        {
            stores.Publishers.SendWithHeaders($"{Prefix}{server}.{key}.{Server}.{(isWaiting ? "waits" : "done")}", headers: [], payload: []);
        }
    }

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        if (Encoding.UTF8.GetString(message.Subject).Split('.') is not [_, _, _, _, var key, var server, var word] || !owners.IsReachable(server))
        {
            return;
        }

        SharedSubscription? share;
        lock (_gate)
        {
            share = _open.GetValueOrDefault(key);
        }

        share?.Hear(server, isWaiting: word == "waits");
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each notice is acted on when it arrives.
    }

    /// <summary>Under the lock.</summary>
    private SharedSubscription Open(string filter)
    {
        var key = SharedSubscription.KeyOf(filter);
        return _open.TryGetValue(key, out var share) ? share : _open[key] = new SharedSubscription(filter, this, stores, logger);
    }
}

/// <summary>A member whose connection or session the sweeper has found ended, or ends.</summary>
/// <param name="Id">The member; 0 if only waiting messages are dropped.</param>
/// <param name="Stays">Whether messages wait for it while it is away.</param>
internal readonly record struct Dismissal(long Id, bool Stays)
{
    /// <summary>Those of its messages that go to no other member; null for none.</summary>
    public ulong[]? Dropped { get; init; }

    /// <summary>Whether the member loses only these messages.</summary>
    public bool KeepsConnection { get; init; }

    /// <summary>The sequence up to which messages that wait to be dealt are dropped; 0 for none.</summary>
    public ulong DroppedUpTo { get; init; }
}
