using Bayou.Grains.Metadata;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Formation;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Replicas;

/// <summary>Joining or founding a cluster, and opening the metadata.</summary>
public sealed partial class ReplicaHost : IFormationOwner
{
    /// <summary>
    /// Raised once, on a worker, when this silo has abandoned its store, which had no channels, to join the cluster of a peer. The process has to start again.
    /// </summary>
    public event Action<string>? Abandoned;

    /// <summary>Whether a server of this name belongs to this silo's cluster. Any thread.</summary>
    public bool IsMember(string peer) => _services.Peers.Current.NumberOf(peer) != SiloNumber.None;

    bool IFormationOwner.MayHaveUnlistedChannels => _store.MayLackGroups || _unclaimed.HasChannels;

    Replica? IFormationOwner.FindReplica(GroupId group) => FindChannel(group)?.Replica;

    void IFormationOwner.OnWaiting(string outlook) => LogWaiting(outlook);

    void IFormationOwner.OnDismissed() => Vacated?.Invoke();

    void IFormationOwner.OnOutdated() => OnOutdated();

    void IFormationOwner.OnRenamed(string former, string name) => LogRenamed(former, name);

    void IFormationOwner.OnRival(string peer) => LogRival(peer);

    void IFormationOwner.OnOutranked(string peer)
    {
        // As with outdated data, the silo ignores its peers from here on, and writes no last checkpoint.
        if (Interlocked.Exchange(ref _isOutdated, 1) == 0)
        {
            // Only servers with a file store form clusters of several servers, so the files exist.
            _store.Files!.Abandon();
            Abandoned?.Invoke(peer);
        }
    }

    /// <summary>On the metadata's worker: resumes the cluster that the store knows, or looks for one.</summary>
    private void Begin()
    {
        if (_unclaimed.Find(GroupId.Metadata) is not { State.IsEmpty: false, AppliedIndex: > 0 } recovered)
        {
            // The store has no metadata, or the disk has lost it. A silo that was admitted but has received no metadata yet does not know its own number, and
            // is told again.
            _formation.Tick();
            return;
        }

        var machine = new MetadataStateMachine();
        var position = new ReplicaPosition();
        machine.Restore(position.Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out var id).Span);
        if (ClusterIdentity.Contradiction(_cluster, machine, _store.Identity.Silo) is { } contradiction)
        {
            _formed.SetException(new IOException(contradiction));
            return;
        }

        foreach (var (silo, start) in MetadataReplica.StartsIn(recovered))
        {
            if (start.IsNewerThan(_services.Liveness.StartOf(silo)))
            {
                _services.Liveness.Raise(silo, start);
            }
        }

        _unclaimed.RemoveDeleted(machine.IsDeleted);
        OpenMetadata(id, machine, ConfState.Empty, default);
    }

    void IFormationOwner.OnStep(FormationStep step)
    {
        // A server that has refused its data directory, or its peers, is about to end.
        if (_formed.Task.IsFaulted)
        {
            return;
        }

        switch (step)
        {
            case FormationStep.Found found:
                _store.JoinCluster(found.Cluster);
                var machine = MetadataStateMachine.Found(found.Founders, _cluster.StreamingId);
                var own = new ReplicaId(machine.Silos.Find(_store.Identity.Silo));
                OpenMetadata(own, machine, ConfState.OfVoters([.. machine.Voters]), (1, 1));
                break;
            case FormationStep.Join join:
                _store.JoinCluster(join.Cluster, join.Level);
                _services.Level.Required = _store.Level;
                var known = _services.Peers.Current with { Cluster = join.Cluster, Own = join.Number };
                _services.Peers.Replace(known.With(join.Silos, join.Silos.Keys.Max()));
                OpenMetadata(new ReplicaId(join.Number), new MetadataStateMachine(), ConfState.Empty, default);
                break;
            case FormationStep.Deserted deserted when _cluster.Awaited == Guid.Empty && !((IFormationOwner)this).MayHaveUnlistedChannels:
                ((IFormationOwner)this).OnOutranked(deserted.Peer);
                break;
            case FormationStep.Contradicted contradicted:
                _formed.TrySetException(new IOException(contradicted.Reason));
                break;
            case FormationStep.Orphaned orphaned:
                _formed.TrySetException(new StorageCorruptException("wal", 0, $"{orphaned.Reason}; set the data directory aside, and start with an empty one"));
                break;
        }
    }

    private void OpenMetadata(ReplicaId id, MetadataStateMachine machine, ConfState founders, (ulong Index, ulong Term) start)
    {
        // If the disk has lost the metadata, the replica must not pass for one that never had any.
        var recovered = _unclaimed.Claim(GroupId.Metadata) ?? (_store.MayLackGroups ? UnclaimedGroups.Lost(GroupId.Metadata) : null);
        var metadata = new MetadataReplica(id, machine, founders, start, _workers[0], _services, _router, OnPlacement, recovered)
        {
            Led = () => MetadataLed?.Invoke(),
        };
        metadata.Replica.RenewalWanted = _ => _fail(new InvalidDataException(
            "The cluster's metadata on this server differs from its leader's. Set the data directory aside, and the server joins as a new one."));
        metadata.Replica.StaysDamaged = awaited => LogMetadataDamaged(
            awaited.Count == 0 ? "no other server" : string.Join(", ", awaited.Select(_channels.NameOf)));
        _formed.SetResult(metadata);
        _formation.OnFormed(metadata);
        OnPlacement(machine);
        _workers[0].Add(metadata.Replica);
        _services.Observer.OnJoined(_store.Identity.Cluster, id.Silo);
    }

    private IFormation CreateFormation()
    {
        var own = new PeerIdentity(_cluster.Name, _store.Identity.Silo);
        return _cluster.Neighbours is { } neighbours
            ? new RouteFormation(own, neighbours, _store.BoundTo == Guid.Empty ? _cluster.Awaited : _store.BoundTo)
            : new ClusterFormation(own, _cluster.Peers, _cluster.MayFound, _store.BoundTo);
    }

    [LoggerMessage(2204, LogLevel.Information, "Waiting {Outlook}")]
    private partial void LogWaiting(string outlook);

    [LoggerMessage(2273, LogLevel.Warning,
        "The cluster's metadata on this server are damaged, have no leader, and wait for {Servers}. Start what is down. If that is lost for good, run "
            + "\"bayou recover\" on a server without damage and start the others with empty directories, or else restore a backup")]
    private partial void LogMetadataDamaged(string servers);

    [LoggerMessage(2232, LogLevel.Information, "Server {Former} is called {Name} now")]
    private partial void LogRenamed(string former, string name);

    [LoggerMessage(2233, LogLevel.Error,
        "Server {Peer} has streams of its own, so it stays a JetStream apart from this server's. To make them one, run \"nats account backup\" at one of "
            + "them and \"nats account restore\" at the other, then start the first with an empty store_dir")]
    private partial void LogRival(string peer);
}
