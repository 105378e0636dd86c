using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Administration;

/// <summary>Carries out operator actions on the cluster: queries the silos, lets the pure planners decide, and proposes the metadata commands.</summary>
public sealed partial class ClusterAdministration(
    ReplicaHost host, ReplicaReader replicas, SiloCalls silos, SiloDirectory addresses, ILogger<ClusterAdministration> logger) : IClusterAdministration
{
    public string? Absent => host.IsFormed && host.AbsentPeers.Count > 0 ? host.DescribeAbsent() : null;

    public bool HasPeers => host.Services.Peers.Current.Silos.Count > 1;

    public async Task<ClusterSummary> DescribeAsync(bool withDisks) => host.IsFormed
        ? (await LookAsync(withDisks, withTroubles: true)).Summary
        : new ClusterSummary { NodeId = silos.Own };

    public Task<AdminResult> TransferAsync(string group, string? to, bool dryRun) => DecideAsync(async (known, summary) =>
    {
        var plan = TransferPlan.Of(group, to, summary);
        if (plan is { Refusal: null, From: null })
        {
            // An idle group has no leader. The successor stands for election, and takes over from the winner if that is another one.
            var elected = new AdminResult { Outcome = AdminOutcome.Done, Message = $"Group {plan.Group} goes to {plan.To}." };
            if (dryRun)
            {
                return elected;
            }

            await AskToTransferAsync(known, plan, plan.To);
            (known, summary) = await LookAsync(withDisks: false);
            plan = TransferPlan.Of(group, plan.To, summary);
            if (plan.Refusal?.Outcome == AdminOutcome.Unchanged)
            {
                return elected;
            }
        }

        if (plan is not { Refusal: null, From: { } leader })
        {
            return plan.Refusal ?? new AdminResult { Outcome = AdminOutcome.Unavailable, Message = $"Group {plan.Group} has elected no leader yet." };
        }

        var isDone = dryRun || await AskToTransferAsync(known, plan, leader);
        return isDone
            ? new AdminResult { Outcome = AdminOutcome.Done, Message = $"Group {plan.Group} goes from {plan.From} to {plan.To}." }
            : new AdminResult
            {
                Outcome = AdminOutcome.Unavailable,
                Message = $"{plan.From} goes on leading group {plan.Group}: {plan.To} did not take over in time."
            };
    });

    public Task<AdminResult> DrainAsync(string node, bool dryRun) => ChangeInTurnAsync(node, dryRun, (known, _, silo) =>
    {
        var entry = known.Metadata.Silos.All[silo];
        var staying = ClusterSummarizer.CountOnlyReplicas(known, silo) is > 0 and var count
            ? $" What has its only replica there stays, and is away while it is: {count}."
            : "";
        var unmovable = known.Metadata.Channels
            .Where(channel => channel.Value.Replicas.Count > 1 && channel.Value.IsKeptOn(silo) && !ClusterSummarizer.HasOtherLeader(known, channel.Value, silo))
            .Select(static channel => channel.Key).ToList();
        staying += unmovable.Count > 0 ? $" It may go on leading {RemovalCheck.Name(unmovable)}, whose other servers are drained or down." : "";
        return entry.IsDrained ? Change.None($"{node} is drained already.{staying}")
            : !known.Metadata.Silos.Active.Any(other => other != silo && known.IsAlive(other) && !known.Metadata.Silos.All[other].IsDrained)
                ? Change.Refuse($"There is no other live node that could lead what {node} leads.")
            : new Change(new MetadataCommand { DrainSilo = new DrainSilo { Silo = silo.Value } },
                $"{node} gives up what it leads, and leads nothing until it is added again.{staying}");
    });

    private async Task<bool> AskToTransferAsync(ClusterView known, TransferPlan plan, string node)
    {
        var target = known.Metadata.Silos.Present.First(silo => known.NameOf(silo) == plan.To);
        var answers = await silos.AskAsync(
            [node], [], _ => host.TransferAsync(new GroupId(plan.Group), target), (_, silo) => silo.TransferAsync(plan.Group, target.Value));
        return answers.GetValueOrDefault(node);
    }

    private async Task<AdminResult> ChangeInTurnAsync(string node, bool dryRun, Planner plan)
    {
        using var turn = dryRun ? null : await _turns.TakeAsync(node);
        return await ChangeAsync(node, dryRun, plan);
    }

    /// <summary>Plans and proposes one metadata command that concerns a node.</summary>
    private Task<AdminResult> ChangeAsync(string node, bool dryRun, Planner plan) => DecideAsync(async (known, summary) =>
    {
        var silo = known.Metadata.Silos.Present.FirstOrDefault(present => known.NameOf(present) == node);
        if (silo == SiloNumber.None)
        {
            return NotFound(node, known);
        }

        var change = plan(known, summary, silo);
        if (change.Command is not { } command)
        {
            return new AdminResult { Outcome = change.IsRefused ? AdminOutcome.Refused : AdminOutcome.Unchanged, Message = change.Message };
        }

        var after = known.Metadata.Preview(host.Metadata.WithZones(command), out var result, change.Moves);
        change.FollowUps.ForEach(next => after.Apply(host.Metadata.WithZones(next)));
        var moves = PlacementDifference.Between(known.Metadata, after);
        List<string> warnings = [.. change.Warnings, .. FindLackOfRoom(known, after)];
        if (!dryRun && result.Error is null)
        {
            var moved = change.Moves.Count == 0 ? "" : $" Replicas may be moving off {node} already.";
            try
            {
                await change.Begin();
                await host.Metadata.MoveAsync(change.Moves);
                result = await ProposeAsync(command);

                // Wait until the change is applied here, so that the next request to this silo sees it.
                await host.Metadata.PassBarrierAsync();
                if (result.Error is { } refusal)
                {
                    return new AdminResult { Outcome = AdminOutcome.Refused, Message = refusal + moved };
                }

                await change.Finish();
            }
            catch (ReplicaUnavailableException exception)
            {
                return Unavailable($"The change may have been made in part or in full: repeat the command.{moved}", exception);
            }
        }

        return result.Error is { } error
            ? new AdminResult { Outcome = AdminOutcome.Refused, Message = error }
            : new AdminResult { Outcome = AdminOutcome.Done, Message = change.Message, Moves = moves, Warnings = warnings };
    });

    /// <summary>A drain changes the leader of the metadata, which the next command may meet. To drain, admit or cancel twice does no harm.</summary>
    private async Task<MetadataResult> ProposeAsync(MetadataCommand command)
    {
        try
        {
            return await host.Metadata.ChangeSiloAsync(command);
        }
        catch (ReplicaUnavailableException exception)
            when (exception.Reason == ReplicaUnavailability.Unknown
                && command is { DrainSilo: not null } or { AdmitSilo: not null } or { CancelMove: not null })
        {
            return await host.Metadata.ChangeSiloAsync(command);
        }
    }

    /// <summary>Warns of new replicas that do not fit within the limits of their servers. Room that the same plan frees is not counted.</summary>
    private IEnumerable<string> FindLackOfRoom(ClusterView known, MetadataStateMachine after) =>
        from channel in after.Channels
        let before = known.Metadata.Find(channel.Value.Group)
        where before?.Stream is not null
        from target in channel.Value.Replicas.Select(static replica => new ReplicaId(replica).Silo)
        where before.On(target) is null
        let bytes = before.Replicas.Concat(before.Leaving).Max(replica => known.Find(before.Group.Value, replica)?.Bytes) ?? 0
        where bytes > 0
        group (Name: channel.Key, Bytes: bytes) by (Target: target, IsInMemory: before.Stream!.IsInMemory()) into coming
        where coming.Sum(static one => one.Bytes) > host.Services.Room.LeftOn(coming.Key.Target, known.Own, coming.Key.IsInMemory)
        select $"The {(coming.Key.IsInMemory ? "max_memory_store" : "max_file_store")} of {known.NameOf(coming.Key.Target)} leaves too little room for "
            + $"{RemovalCheck.Name([.. coming.Select(static one => one.Name)])}. A move that does not fit waits, and streams there refuse publishes, "
            + "until you make room or take it back: a removal with \"bayou cluster add\", any other move with the request CANCEL_MOVE.";

    private static AdminResult NotFound(string node, ClusterView known)
    {
        var isGone = known.Metadata.Silos.All.Values.Any(entry => entry.Identity.Name == node);
        return new AdminResult
        {
            Outcome = AdminOutcome.NotFound,
            Message = isGone
                ? $"Node {node} was removed from the cluster."
                : $"The cluster has no node {node}. A server joins by itself when it is started with routes to the cluster.",
            Allowed = [.. known.Metadata.Silos.Present.Select(known.NameOf)],
        };
    }

    private async Task<AdminResult> DecideAsync(Func<ClusterView, ClusterSummary, Task<AdminResult>> decide)
    {
        if (!host.IsFormed)
        {
            return new AdminResult { Outcome = AdminOutcome.Unavailable, Message = "This server does not belong to a cluster yet." };
        }

        try
        {
            await host.Metadata.PassBarrierAsync();
            var (known, summary) = await LookAsync(withDisks: false);
            return await decide(known, summary);
        }
        catch (ReplicaUnavailableException exception)
        {
            return Unavailable("Nothing can be changed now.", exception);
        }
    }

    /// <summary>A recovery drops streams, so it is no advice while a majority lives. If damage keeps that from electing, the damaged server logs it.</summary>
    private AdminResult Unavailable(string outcome, ReplicaUnavailableException exception)
    {
        var absent = string.Join(", ", host.AbsentPeers);
        var advice = absent.Length == 0 ? ""
            : host.ReachesMajority ? $" If this lasts, start {absent}, and see the logs of the other servers."
            : $" If this lasts, start {absent}. If that is lost for good, \"bayou recover\" makes a server a cluster of its own.";
        return new AdminResult { Outcome = AdminOutcome.Unavailable, Message = $"{outcome} {exception.Message}{advice}" };
    }

    private async Task<(ClusterView Known, ClusterSummary Summary)> LookAsync(bool withDisks, bool withTroubles = false)
    {
        var metadata = await host.Metadata.QueryAsync(machine => machine.Copy());
        foreach (var rename in host.Metadata.Renames(metadata))
        {
            // Apply pending renames to the copy: the log gets them a moment later or, in a store that began standalone, only when the cluster grows.
            metadata.Apply(rename);
        }

        var own = metadata.Silos.Find(host.Services.Store.Identity.Silo);
        var alive = metadata.Silos.Present.Where(silo => StateOf(silo, own) != SiloState.Dead).ToDictionary(silo => metadata.Silos.All[silo].Identity.Name);
        var (unanswered, withoutFacts) = (new List<string>(), new List<string>());
        var asking = silos.AskAsync(
            alive.Keys.Where(_ => withDisks || withTroubles || host.ZoneTag.Length > 0 || host.AbsentPeers.Count > 0), withoutFacts,
            _ => replicas.DescribeServerAsync(withDisks), (_, silo) => silo.DescribeServerAsync(withDisks));
        var answers = await silos.AskAsync(alive.Keys, unanswered, _ => replicas.ReadAsync(), (_, silo) => silo.DescribeReplicasAsync());
        var facts = (await asking).ToDictionary(answer => alive[answer.Key], static answer => answer.Value);

        // A server's troubles are among its facts, so without those it must not pass for well.
        unanswered = withTroubles ? [.. unanswered.Union(withoutFacts, StringComparer.Ordinal)] : unanswered;
        foreach (var (silo, server) in host.ZoneTag.Length > 0 ? facts : [])
        {
            // The log has tags only from their first use on.
            metadata.Silos.Change(silo, entry => entry with { Tags = server.Tags });
        }

        var known = new ClusterView(own, metadata, silo => StateOf(silo, own), answers.ToDictionary(answer => alive[answer.Key], answer => answer.Value))
        {
            LevelOf = silo => silo == own ? host.Services.Level.Known : host.Services.Level.KnownBy(silo),
            Zones = metadata.ZonesBy(host.ZoneTag),
            Facts = facts,
        };
        return (known, ClusterSummarizer.Of(known, addresses.AddressOf, unanswered) with { BackedUpAt = host.Metadata.Machine.BackedUpAt });
    }

    private SiloState StateOf(SiloNumber silo, SiloNumber own) =>
        silo == own || host.Services.Liveness.IsAlive(silo) ? SiloState.Alive
        : host.Services.Liveness.IsDead(silo) ? SiloState.Dead
        : SiloState.Unknown;

    private delegate Change Planner(ClusterView known, ClusterSummary summary, SiloNumber silo);

    /// <summary>A planned change: a command, or the reason why there is none.</summary>
    private sealed record Change(MetadataCommand? Command, string Message)
    {
        public bool IsRefused { get; private init; }

        public IReadOnlyList<string> Warnings { get; init; } = [];

        /// <summary>Are proposed before the command.</summary>
        public List<MoveReplica> Moves { get; init; } = [];

        /// <summary>The commands that <see cref="Finish"/> proposes, as far as the plan is to show their effect.</summary>
        public List<MetadataCommand> FollowUps { get; init; } = [];

        /// <summary>Runs before anything is proposed.</summary>
        public Func<Task> Begin { get; init; } = static () => Task.CompletedTask;

        /// <summary>Runs once the command is applied here.</summary>
        public Func<Task> Finish { get; init; } = static () => Task.CompletedTask;

        public static Change None(string message) => new(Command: null, message);

        public static Change Refuse(string message) => new(Command: null, message) { IsRefused = true };
    }
}

/// <summary>A silo's knowledge of its cluster: the metadata, which silos are alive, and the replica figures of the silos that answered.</summary>
internal sealed record ClusterView(
    SiloNumber Own,
    MetadataStateMachine Metadata,
    Func<SiloNumber, SiloState> StateOf,
    IReadOnlyDictionary<SiloNumber, IReadOnlyList<ReplicaStats>> Answers)
{
    private Dictionary<(ulong Group, ulong Replica), ReplicaStats>? _replicas;

    /// <summary>The newest format level that a silo knows; null if it has not reported one.</summary>
    public Func<SiloNumber, int?> LevelOf { get; init; } = static _ => null;

    public Zones Zones { get; init; } = Zones.None;

    /// <summary>The facts of the silos that answered.</summary>
    public IReadOnlyDictionary<SiloNumber, ServerFacts> Facts { get; init; } = new Dictionary<SiloNumber, ServerFacts>();

    public string NameOf(SiloNumber silo) => Metadata.Silos.All.TryGetValue(silo, out var entry) ? entry.Identity.Name : $"server {silo}";

    public bool IsAlive(SiloNumber silo) => StateOf(silo) == SiloState.Alive;

    /// <summary>The first of the silos that say that they hear this one; none if no silo does.</summary>
    public SiloNumber FindWitness(SiloNumber silo) => Facts.Keys.Order().FirstOrDefault(other => Facts[other].Heard?.Contains(silo.Value) == true);

    /// <summary>Whether neither this silo nor any that has answered hears a silo.</summary>
    public bool IsLost(SiloNumber silo) => !IsAlive(silo) && FindWitness(silo) == SiloNumber.None;

    /// <summary>A replica as its silo has described it; null if it has not.</summary>
    public ReplicaStats? Find(ulong group, ulong replica) =>
        (_replicas ??= Answers.Values.SelectMany(static all => all).ToDictionary(static one => (one.Group, one.Replica))).GetValueOrDefault((group, replica));

    /// <summary>Whether a replica was added to its group, and has got nothing of it yet.</summary>
    public bool IsBlank(ulong group, ulong replica) => Find(group, replica) is { AppliedIndex: 0, Term: 0 } stats && !stats.Voters.Contains(replica);

    /// <summary>Whether a replica has no vote yet, so that it has at most a part of its group.</summary>
    public bool IsVoteless(ulong group, ulong replica) => Find(group, replica) is { IsDamaged: false } stats && stats.AppliedIndex >= stats.CommitIndex
        && !stats.Voters.Concat(stats.VotersOutgoing).Contains(replica);

    /// <summary>Whether more than half of these voters are alive; also true if there are no voters.</summary>
    public bool HasMajority(IReadOnlyCollection<ulong> voters) =>
        voters.Count == 0 || voters.Count(voter => IsAlive(new ReplicaId(voter).Silo)) > voters.Count / 2;
}
