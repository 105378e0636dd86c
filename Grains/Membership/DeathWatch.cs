using System.Collections.Concurrent;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Records.Retries;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Membership;

/// <summary>
/// Decides which silos are dead, and tells Orleans. Orleans' own probes mistake a busy machine for a dead one, so the links and Raft decide: a silo is dead if
/// its process has ended, if it is an earlier silo of this server, or if the metadata leader has not heard from it for seconds.
/// </summary>
public sealed partial class DeathWatch(ReplicaHost host, CurrentSilo silo, TimeProvider time, ILogger<DeathWatch> logger) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>Silos whose processes are known to have ended, kept until the membership lists them as dead.</summary>
    private readonly ConcurrentDictionary<SiloAddress, bool> _ended = new();

    /// <summary>Silos that Orleans is asked to declare dead, each with the timestamp since which a majority is there for that. Replaced as a whole.</summary>
    private volatile Dictionary<SiloAddress, long> _accused = [];
    private Task _refreshing = Task.CompletedTask;

    /// <summary>The address of this process's silo, set before it joins.</summary>
    public SiloAddress? Own { get; set; }

    /// <summary>Whether a silo of that address and name may be declared dead. Any thread.</summary>
    public bool Confirms(SiloAddress address, string name) => _ended.ContainsKey(address) || name == host.Name || host.HasGivenUp(name);

    /// <summary>
    /// Whether Orleans should have declared a silo dead by now. While the table cannot be written, its pauses between tries grow to a minute, and no silo can
    /// join until the next try. So <see cref="ConfirmedMembership"/> writes such a death itself. Any thread.
    /// </summary>
    public bool IsOverdue(SiloAddress address) =>
        _accused.TryGetValue(address, out var since) && time.GetElapsedTime(since) > CallTimes.Of(time).StepTimeout;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        host.PeerDied += OnPeerDied;
        while (true)
        {
            await Task.Delay(Interval, time, stoppingToken);
            Look();
        }
    }

    private static IEnumerable<ClusterMember> Living(IClusterMembershipService membership) =>
        membership.CurrentSnapshot.Members.Values.Where(static member => member.Status != SiloStatus.Dead);

    /// <summary>Declares the peer's current silos dead, but not one that it starts a moment later.</summary>
    private void OnPeerDied(string name)
    {
        if (silo.Membership is { } membership)
        {
            foreach (var member in Living(membership).Where(member => member.Name == name))
            {
                _ended[member.SiloAddress] = true;
                membership.TryKill(member.SiloAddress).Ignore();
            }
        }
    }

    /// <summary>Declares confirmed silos dead, repeating until the membership agrees: a write to the table fails if another write comes first.</summary>
    private void Look()
    {
        if (silo.Membership is not { } membership)
        {
            return;
        }

        var dead = Living(membership)
            .Where(member => host.ReachesMajority && !member.SiloAddress.Equals(Own) && Confirms(member.SiloAddress, member.Name)).ToList();
        foreach (var member in dead)
        {
            if (!_accused.ContainsKey(member.SiloAddress) && !_ended.ContainsKey(member.SiloAddress) && member.Name != host.Name)
            {
                LogSilent(member.Name);
            }

            membership.TryKill(member.SiloAddress).Ignore();
        }

        _accused = dead.ToDictionary(static member => member.SiloAddress, member => _accused.GetValueOrDefault(member.SiloAddress, time.GetTimestamp()));
        if (_refreshing.IsCompleted && dead.Exists(member => IsOverdue(member.SiloAddress)))
        {
            // After a failure the death is still overdue at the next look.
            _refreshing = membership.Refresh().AsTask();
            _refreshing.Ignore();
        }

        foreach (var address in _ended.Keys.Where(address => membership.CurrentSnapshot.GetSiloStatus(address) is SiloStatus.Dead or SiloStatus.None))
        {
            _ended.TryRemove(address, out _);
        }
    }

    [LoggerMessage(2230, LogLevel.Warning,
        "Server {Name} does not answer: the others take over its sessions and requests. It joins again by itself when it is back")]
    private partial void LogSilent(string name);
}
