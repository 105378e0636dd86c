using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Simulation.Engine;
using Bayou.Simulation.Run;
using Bayou.Simulation.Swarm;

namespace Bayou.Simulation.Leases;

/// <summary>
/// Clients that write and read at every silo that believes it leads, which is where an old value could be found. They do not wait for answers, so a silo
/// that is cut off delays no client. A read waits for an open write of its key, so one of the two keys is written only at the beginning of a term.
/// </summary>
internal sealed class LeaseClients(SimulatedCluster cluster, Random random)
{
    public static readonly StreamsPlan.Stream Bucket = new("bucket", Keys: 2, History: 1);

    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(60);
    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CreatePause = TimeSpan.FromMilliseconds(200);

    private readonly ulong[] _acknowledged = new ulong[Bucket.Keys + 1];
    private ulong _lastTerm;
    private ulong _lastOrigin;

    /// <summary>The newest revision whose write was acknowledged.</summary>
    public ulong Acknowledged => _acknowledged.Max();

    /// <summary>Reads that a leader has answered without asking the others.</summary>
    public int LeasedReads { get; private set; }

    /// <summary>The complaint about the first lease that was held while enough voters for an election had promised nothing; null if there was none.</summary>
    public string? Unfounded { get; private set; }

    public static StreamSettings SettingsWith(int replicas) =>
        new() { Name = Bucket.Name, Subjects = [$"{Bucket.Name}.*"], MaxMessagesPerSubject = Bucket.History, Replicas = replicas };

    /// <summary>Whether a silo believes that it leads the bucket.</summary>
    public static bool Leads(Machine machine) => machine.Program?.Find(Bucket.Channel) is { IsLeading: true };

    /// <summary>Creates the bucket, and then uses it for good.</summary>
    public void Start() => Any().Serve(silo => silo.CreateStreamAsync(SettingsWith(cluster.Plan.Replicas)), reply =>
    {
        if (reply.IsServed)
        {
            Repeat(WriteInterval, Write);
            Repeat(ReadInterval, Read);
        }
        else
        {
            cluster.Loop.Schedule(CreatePause, Start);
        }
    });

    private void Repeat(TimeSpan interval, Action<Machine> request) => cluster.Loop.Schedule(random.Exponential(interval), () =>
    {
        // A request to any other silo makes that one look for a leader.
        foreach (var machine in cluster.Machines.Where(Leads).Append(Any()).Distinct().ToArray())
        {
            request(machine);
        }

        Repeat(interval, request);
    });

    private void Write(Machine machine)
    {
        if (machine.Program?.Find(Bucket.Channel) is not { } channel)
        {
            return;
        }

        var key = channel.IsLeading && channel.Replica.Term > _lastTerm ? 2 : 1;
        _lastTerm = key == 2 ? channel.Replica.Term : _lastTerm;

        // Each write has an origin of its own, so that none waits for an earlier one that was lost.
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of(Bucket.SubjectOf(key), [], [], [], "value"u8));
        machine.Publish(Bucket.Channel, builder.Build(++_lastOrigin, 1).ToArray(), reply =>
        {
            if (reply.Outcome == PublishOutcome.Stored)
            {
                cluster.Trace.Write(machine.Name, $"acknowledges revision {reply.FirstSequence}");
                _acknowledged[key] = Math.Max(_acknowledged[key], reply.FirstSequence);
            }
        });
    }

    /// <summary>Reads as a gateway does: from the replica in its own process, or through the channel's grain.</summary>
    private void Read(Machine machine)
    {
        if (!Leads(machine))
        {
            return;
        }

        var key = random.Next(1, Bucket.Keys + 1);
        var (least, isDirect, subject) = (_acknowledged[key], random.Next(2) == 0, Encoding.ASCII.GetString(Bucket.SubjectOf(key)));
        var isLeased = machine.Program!.Find(Bucket.Channel)!.HoldsLease;
        if (isLeased && CouldBeReplaced(machine))
        {
            Unfounded ??= $"{machine.Name} holds a lease without promises of a quorum.";
        }

        machine.Serve(silo => isDirect ? silo.ReadDirectlyAsync(Bucket.Channel, subject) : silo.ReadAsync(Bucket.Channel, subject), reply =>
        {
            if (reply is not { IsServed: true, Message.Sequence: var revision })
            {
                return;
            }

            cluster.Trace.Write(machine.Name, $"shows revision {revision}");
            if (revision < least)
            {
                throw new SimulationFailureException(
                    $"Stale read: {machine.Name} shows revision {revision}, and {least} was acknowledged before it was asked.");
            }

            if (isLeased)
            {
                LeasedReads++;
                cluster.Statistics.Count(Happening.ReadUnderLease);
            }
        });
    }

    /// <summary>A stale read also takes an election and a write within the lease, which is too rare after a change of members.</summary>
    private bool CouldBeReplaced(Machine leader)
    {
        var view = leader.Program!.ViewOf(Bucket.Channel)!;
        var free = cluster.Machines.Where(machine => machine != leader && machine.Program?.MayVote(Bucket.Channel) == true).ToList();
        return AreMostFree(view.Voters) && (view.OutgoingVoters.Count == 0 || AreMostFree(view.OutgoingVoters));

        bool AreMostFree(IReadOnlyList<string> voters) => 2 * free.Count(machine => voters.Contains(machine.Name)) > voters.Count;
    }

    private Machine Any() => cluster.Machines[random.Next(cluster.Machines.Count)];
}
