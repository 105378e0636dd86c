using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Links;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Storage;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Replicas;

/// <summary>Frames from other silos, and changes of the peers.</summary>
public sealed partial class ReplicaHost : ILinkReceiver, IFrameReceiver
{
    /// <summary>How long a new metadata leader waits before it declares any silo dead: broken links need a moment to come back.</summary>
    private static readonly TimeSpan HearingTime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan LateReportPause = TimeSpan.FromMinutes(1);

    private long _nextLateReport = long.MinValue;

    /// <inheritdoc />
    public void Receive(string peer, ReadOnlyMemory<byte> frame)
    {
        if (!IsOutdated)
        {
            _frames.Dispatch(peer, frame);
        }
    }

    /// <inheritdoc />
    public void OnRequest(OutboundFrames answers, ReadOnlyMemory<byte> frame) => _requests.Answer(answers, frame);

    /// <inheritdoc />
    public void OnPeerFound(string peer) => _workers[0].Post(new WorkerAction(_ => _formation.OnPeerFound(peer)));

    /// <inheritdoc />
    public void OnLinkDown(string peer)
    {
        if (_monitor.OnLinkDown(peer))
        {
            EndLostRequests();
        }

        PeerDied?.Invoke(peer);
    }

    /// <summary>Frames between silos about subscriptions.</summary>
    internal SubscriptionLink Subscriptions { get; }

    /// <summary>This process's silo number and start, by which the other silos know it.</summary>
    internal (SiloNumber Silo, SiloStart Start) Life => (_services.Peers.Current.Own, _services.Peers.Current.Start);

    /// <summary>Whether a process is known to have ended: its silo was restarted, or has no place in the cluster any more. Any thread.</summary>
    internal bool IsOver(SiloNumber silo, SiloStart start)
    {
        var known = _services.Peers.Current;
        return silo == known.Own ? known.Start.IsNewerThan(start)
            : known.Silos.ContainsKey(silo) ? _services.Liveness.StartOf(silo).IsNewerThan(start)
            : silo.CompareTo(known.Newest) <= 0;
    }

    /// <summary>
    /// Whether this silo leads the metadata, and has not heard from a peer for so long that the peer's grains should move to other silos. Only the leader
    /// decides: otherwise two silos that cannot reach each other would declare each other dead in turn. Any thread.
    /// </summary>
    internal bool HasGivenUp(string peer) => ReachesMajority && Metadata.IsLeading && _services.Now - Metadata.Replica.LeadingSince >= HearingTime.Ticks
        && _services.Liveness.SilenceOf(_services.Peers.Current.NumberOf(peer)) >= _services.Options.GiveUpAfter;

    /// <summary>The names of the cluster's servers that this server does not hear from. Any thread.</summary>
    public IReadOnlyList<string> AbsentPeers => _services.Peers.Current is var known
        ? [.. known.Silos.Where(silo => silo.Key != known.Own && !_services.Liveness.IsAlive(silo.Key))
            .Select(static silo => silo.Value.Name).Order(StringComparer.Ordinal)]
        : [];

    /// <summary>Describes the servers that are down, for an operator. Any thread.</summary>
    public string DescribeAbsent() => !IsFormed ? "this server does not belong to a cluster yet"
        : AbsentPeers is not { Count: > 0 } absent ? "no server is down"
        : $"{absent.Count} of {_services.Peers.Current.Silos.Count} servers {(absent.Count == 1 ? "is" : "are")} down: {string.Join(", ", absent)}";

    /// <summary>Counts the streams that have a replica here, and their messages.</summary>
    public async Task<(int Streams, long Messages)> CountStreamsAsync()
    {
        var streams = _channels.All.Where(static channel => channel.Stream is not null);
        var counts = await Task.WhenAll(streams.Select(static stream => stream.QueryStatsAsync(static state => state.MessageCount)));
        return (counts.Length, counts.Sum());
    }

    /// <summary>Describes the group of a channel, with the replicas that it is to have.</summary>
    internal Task<GroupStats> DescribeAsync(ChannelReplica channel) => channel.Replica.QueryAsync(() => Describe(channel));

    /// <summary>On the channel's worker.</summary>
    internal GroupStats Describe(ChannelReplica channel) => Describe(channel.Replica, _channels.PlacementOf(channel.Group)?.Replicas ?? [], learners: []);

    internal Task<GroupStats> DescribeMetadataAsync() => Metadata.QueryAsync(machine => Describe(Metadata.Replica, machine.Voters, [.. machine.Learners]));

    /// <summary>On the group's worker.</summary>
    private GroupStats Describe(Replica replica, IReadOnlyList<ulong> voters, IReadOnlyList<ulong> learners)
    {
        var (peers, positions, members) = (_services.Peers.Current, replica.Positions(), replica.Membership);
        var followers =
            from member in voters.Concat(learners)
            let silo = new ReplicaId(member).Silo
            where silo != replica.Leader?.Silo && peers.NameOf(silo) is not null
            let lag = positions.Count == 0 ? 0 : replica.CommitIndex - Math.Min(replica.CommitIndex, positions.GetValueOrDefault(member))
            let isJoining = voters.Contains(member) && (members.VotersOutgoing.Count > 0 || !members.Voters.Contains(member))
            let silence = silo == peers.Own ? TimeSpan.Zero : _services.Liveness.SilenceOf(silo, _services.Now)
            select new FollowerStats(peers.NameOf(silo)!, silo == peers.Own || _services.Liveness.IsAlive(silo), Math.Max(lag, isJoining ? 1UL : 0), silence);
        return new GroupStats(replica.Group.Value, replica.LeaderName, [.. followers.OrderBy(static follower => follower.Name, StringComparer.Ordinal)])
        {
            Reign = replica.IsLeading ? new TimeSpan(_services.Now - replica.LeadingSince) : null,
        };
    }

    /// <summary>Whether a silo was heard from, but has fallen silent. Any thread.</summary>
    internal bool IsDead(SiloNumber silo) => silo != _services.Peers.Current.Own && _services.Liveness.IsDead(silo);

    void IFrameReceiver.OnSiloStarted(SiloNumber silo, HeardStart heard)
    {
        _services.Level.Forget(silo);
        if (heard == HeardStart.Newer)
        {
            _monitor.OnSiloRestarted(silo);
        }

        TellMetadata();
    }

    void IFrameReceiver.OnOutdated() => OnOutdated();

    void IFrameReceiver.OnHeartbeat(SiloNumber from, Heartbeat heartbeat)
    {
        _monitor.OnHeartbeat(from, heartbeat);
        if (_services.Level.OnHeartbeat(from, heartbeat.KnownLevel, heartbeat.RequiredLevel))
        {
            FollowLevel();
        }
    }

    void IFrameReceiver.OnFormation(string peer, FrameHeader header, Formation word) =>
        _workers[0].Post(new WorkerAction(_ => _formation.OnWord(peer, header, word)));

    void IFrameReceiver.OnUnlisted(string peer, FrameHeader header) => _workers[0].Post(new WorkerAction(_ =>
    {
        var known = _services.Peers.Current;
        if (known.IsNewcomer(header))
        {
            _services.Peers.Replace(known.WithNewcomer(peer, header));
        }
        else
        {
            _formation.OnFormer(peer, header);
        }
    }));

    void IFrameReceiver.OnCommand(SiloNumber from, Command command) => _router.OnCommand(from, command, MetadataReplica.EncodeResult);

    void IFrameReceiver.OnCommandResult(CommandResult result) => _router.OnResult(result);

    void IFrameReceiver.OnOther(SiloNumber from, FrameItem kind, ReadOnlyMemory<byte> content)
    {
        switch (kind)
        {
            case ChannelFrames.Publish:
                var publish = PublishForwarder.Read(content);
                if (FindChannel(new GroupId(publish.Group)) is { } channel)
                {
                    PublishForwarder.OnPublish(channel, from, publish);
                }

                break;
            case ChannelFrames.PublishAnswer:
                _channels.Forwarder.OnResult(PublishAnswer.Parser.ParseFrom(content.Span));
                break;
            case ChannelFrames.Subscription:
                Subscriptions.OnWord(from, SubscriptionWord.Parser.ParseFrom(content.Span));
                break;
        }
    }

    /// <summary>Tells the metadata replica of news from a silo, which it may have to record if it leads.</summary>
    private void TellMetadata() => _workers[0].Post(new WorkerAction(_ =>
    {
        if (IsFormed)
        {
            Metadata.OnHeard();
        }
    }));

    private void EndLostRequests()
    {
        _channels.Forwarder.Tick();
        Subscriptions.Tick();
    }

    private void OnOutdated()
    {
        if (Interlocked.Exchange(ref _isOutdated, 1) == 0)
        {
            Outdated?.Invoke(new OutdatedDataException());
        }
    }

    private void OnLate(TimeSpan lateness)
    {
        if (!IsAlone && _services.Now >= _nextLateReport)
        {
            _nextLateReport = _services.Now + LateReportPause.Ticks;
            LogLate(lateness.TotalSeconds);
        }
    }

    [LoggerMessage(2231, LogLevel.Warning,
        "This machine is too slow: {Seconds:0} s late. Other servers lead in its place for now; give it more processor time")]
    private partial void LogLate(double seconds);
}
