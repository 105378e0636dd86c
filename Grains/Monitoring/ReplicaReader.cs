using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Raft;
using Bayou.Replication;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Monitoring;

/// <summary>Describes the replicas of this silo.</summary>
public sealed class ReplicaReader(ReplicaHost host, IServerTroubles? troubles = null)
{
    private const string MakeRoom = "raise that limit, or purge a large stream or lower its limits";
    private const string MakeRoomInStream = "raise that limit in its settings or remove messages; if it is a work queue, start its workers";

    /// <summary>The alert for such messages has the same time.</summary>
    private static readonly TimeSpan SetAsideMemory = TimeSpan.FromMinutes(10);

    /// <summary>The disk costs a look at the length of each file.</summary>
    public async Task<ServerFacts> DescribeServerAsync(bool withDisk) => await ReadFactsAsync(withDisk) with
    {
        Troubles =
        [
            .. troubles?.List() ?? [],
            .. FindRefusals(static publishes => publishes.FoundServerFull, "a server is at max_file_store or max_memory_store", MakeRoom),
            .. FindRefusals(static publishes => publishes.FoundAccountFull, "an account is at its limit", MakeRoom),
            .. FindRefusals(static publishes => publishes.FoundStreamFull(PublishRefusal.TooManyMessages), "max_msgs is reached", MakeRoomInStream),
            .. FindRefusals(static publishes => publishes.FoundStreamFull(PublishRefusal.TooManyBytes), "max_bytes is reached", MakeRoomInStream),
            .. FindSetAside(),
        ],
    };

    public async Task<IReadOnlyList<ReplicaStats>> ReadAsync()
    {
        var perWorker = await Task.WhenAll(host.Workers.Select(worker => worker.ReadAsync(() => worker.Replicas.Select(Describe).ToList())));
        return [.. perWorker.SelectMany(replicas => replicas).OrderBy(replica => replica.Group)];
    }

    private Task<ServerFacts> ReadFactsAsync(bool withDisk) => host.Services.Scheduler.ReadAsync(() => new ServerFacts(
        [.. host.Tags],
        withDisk && host.Services.Store.Files is { } files && files.MeasureFiles() is var sizes
            ? new DiskUsage(sizes.Messages, sizes.Journal, sizes.Ballast, sizes.Other, files.FreeBytes)
            : null)
    {
        Heard = [.. host.Services.Peers.Current.Silos.Keys.Where(IsHeard).Select(static silo => silo.Value).Order()],
    });

    private ServerTrouble[] FindRefusals(Func<PublishAdmission, bool> hasRefused, string cause, string advice) =>
        FindTrouble(channel => hasRefused(channel.Publishes) ? $"refused publishes in the last minute, since {cause}" : null, advice);

    private ServerTrouble[] FindSetAside() => FindTrouble(
        static channel => channel.FindSetAside(SetAsideMemory) is { } last
            ? $"set aside messages in the last ten minutes, such as message {last.Sequence} of {last.Origin ?? last.Stream}: {last.Reason}"
            : null,
        "remove that cause; the log of this server names the messages, which stay where they are and are not tried again");

    /// <summary>One trouble for all channels of which <paramref name="describe"/> tells something. It names the first.</summary>
    private ServerTrouble[] FindTrouble(Func<ChannelReplica, string?> describe, string advice)
    {
        var found = host.Channels.Select(channel => (channel.Name, Deed: describe(channel))).Where(static one => one.Deed is not null)
            .OrderBy(static one => one.Name.Value, StringComparer.Ordinal).ToList();
        if (found is not [var (name, deed), ..])
        {
            return [];
        }

        var which = name.Described + (found.Count > 1 ? $" and {found.Count - 1} more have" : " has");
        return [new($"{which} {deed}", advice) { Stream = StreamChannels.FindStream(name.Value) }];
    }

    private bool IsHeard(SiloNumber silo) => silo == host.Services.Peers.Current.Own || host.Services.Liveness.IsAlive(silo);

    private ReplicaStats Describe(Replica replica) => new()
    {
        Group = replica.Group.Value,
        Replica = replica.Id.Value,
        Role = RoleOf(replica),
        Term = replica.Term,
        CommitIndex = replica.CommitIndex,
        AppliedIndex = replica.AppliedIndex,
        IsDamaged = replica.IsDamaged,
        IsStopped = replica.IsStopped,
        AwaitsRoom = host.FindChannel(replica.Group) is { Room.AwaitsRoom: true },
        Bytes = host.FindChannel(replica.Group)?.Room.Bytes ?? 0,
        IsAsleep = replica.Asleep is not null,
        Voters = replica.Membership.Voters,
        VotersOutgoing = replica.Membership.VotersOutgoing,
        Members = [.. replica.Positions().Select(static member => new MemberPosition(member.Key, member.Value))],
    };

    private static ReplicaRole RoleOf(Replica replica) =>
        replica.IsRetired ? ReplicaRole.Diverged
        : replica.Leader == replica.Id ? ReplicaRole.Leader
        : replica.Node is { Role: RaftRole.Candidate or RaftRole.PreCandidate } ? ReplicaRole.Candidate
        : ReplicaRole.Follower;
}
