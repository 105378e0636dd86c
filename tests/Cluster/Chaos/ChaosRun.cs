using System.Net.Sockets;
using Bayou.Checker;
using Bayou.ClusterTests.Chaos.Workloads;
using Bayou.ClusterTests.Hosting;
using Bayou.Storage;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos;

/// <summary>
/// One run: clients work on a few channels while a fault comes and goes. Then the faults end, and everything that was acknowledged must be
/// there, the same to every reader and on every disk.
/// </summary>
internal sealed class ChaosRun(IChaosTarget target, Fault fault, TimeSpan duration, int seed)
{
    private const int ChannelCount = 3;
    private const int PublishersPerChannel = 2;
    private static readonly TimeSpan SettleBudget = TimeSpan.FromMinutes(2);

    /// <summary>History that waits for late messages: one that is held up in a stopped process or network arrives once that continues.</summary>
    private readonly ChaosHistory _history = new(
        duration, arriveWithin: fault.IsSudden ? ChaosStreams.AckWait : Timeouts.Long, mayOvertake: fault.Name == Fault.Busy);

    private readonly Random _random = new(seed);
    private readonly List<ChaosPublisher> _publishers = [];
    private readonly List<ChaosSubscriber> _subscribers = [];
    private readonly List<string> _deaths = [];
    private readonly Tally _tally = new();
    private readonly List<Workload> _workloads = [];

    /// <summary>Streams beside the channels, for a server that has both.</summary>
    private ChaosStreams? _streams;
    private bool[] _isAccepting = [];
    private ChaosPublisher[] _first = [];

    /// <summary>Receives a line for each step of the run.</summary>
    public Action<string> Note { get; init; } = static _ => { };

    /// <summary>How often the fault comes, however long that takes; null for as often as the duration allows.</summary>
    public int? Injections { get; init; }

    /// <inheritdoc cref="ChaosHistory.Losses"/>
    public LossCount? Losses { get => _history.Losses; init => _history.Losses = value; }

    public async Task<ChaosResult> ExecuteAsync(CancellationToken cancellation = default)
    {
        await using var cluster = await ChaosCluster.StartAsync(target.Prepare, fault.Scope, _random);
        try
        {
            foreach (var node in cluster.Nodes)
            {
                _history.Names.AddNode(node.Name);
            }

            string[] channels = [.. Enumerable.Range(1, ChannelCount).Select(static number => $"chaos{number}")];
            foreach (var channel in channels)
            {
                _history.Names.AddChannel(channel);
            }

            await target.OpenChannelsAsync(cluster.Servers(), channels);
            await StartClientsAsync(cluster, channels);
            if (target is BayouTarget)
            {
                _streams = await ChaosStreams.StartAsync(_history, firstChannel: channels.Length, cluster, _random);
                channels = [.. channels, .. ChaosStreams.Names];
                _first = [.. _first, .. _streams.Publishers];
                await StartWorkloadsAsync(cluster);
            }

            _isAccepting = new bool[channels.Length];
            await using var bystanders = new Bystanders();
            if (fault.Name == Fault.Busy)
            {
                await bystanders.JoinAsync(cluster);
            }

            var injections = await MistreatAsync(cluster, cancellation);
            var recovery = await RecoverAsync(cluster);
            _deaths.AddRange(bystanders.Dropped.Select(static node => $"{node} closed the connection of a core NATS client"));
            await ReadAsync(cluster, channels);
            return new ChaosResult(_history.Finish(), injections, recovery, cluster.SlowestStart, [.. _tally.Lines], _deaths, LogsOf(cluster));
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            throw new InvalidOperationException($"The run could not be finished: {e.Message}\n{LogsOf(cluster)}", e);
        }
        finally
        {
            foreach (var publisher in _publishers)
            {
                await publisher.DisposeAsync();
            }

            foreach (var subscriber in _subscribers)
            {
                await subscriber.DisposeAsync();
            }

            if (_streams is not null)
            {
                await _streams.DisposeAsync();
            }

            foreach (var workload in _workloads)
            {
                await workload.DisposeAsync();
            }
        }
    }

    private static string LogsOf(ChaosCluster cluster) => string.Join("\n", cluster.Nodes.Select(static node => $"--- {node.Name}\n{node.Log}"));

    private async Task StartClientsAsync(ChaosCluster cluster, string[] channels)
    {
        var first = new List<ChaosPublisher>();
        for (var channel = 0; channel < channels.Length; channel++)
        {
            for (var i = 0; i < PublishersPerChannel; i++)
            {
                var name = $"publisher-{channel}-{i}";
                var publisher = new ChaosPublisher(await target.ConnectAsync(name, cluster.Servers(channel + i)), _history, name, channel);
                _publishers.Add(publisher);
                if (i == 0)
                {
                    first.Add(publisher);
                }
            }

            if (target is not BayouTarget)
            {
                continue;
            }

            var number = channel;
            _subscribers.Add(await ChaosSubscriber.StartAsync(_history, channel, members: 1, _ => cluster.Servers(number + 1)));
            _subscribers.Add(await ChaosSubscriber.StartAsync(_history, channel, members: 2, member => cluster.Servers(number + member)));
        }

        _first = [.. first];
        foreach (var publisher in _publishers)
        {
            publisher.Start();
        }
    }

    /// <summary>Starts the clients that judge by themselves what they see. The history has their findings under their names.</summary>
    private async Task StartWorkloadsAsync(ChaosCluster cluster)
    {
        _workloads.AddRange(Workload.OneOfEach());
        foreach (var workload in _workloads)
        {
            await workload.StartAsync(
                new Surroundings(cluster, _tally, _history, _history.Names.AddChannel(workload.Name), MayBeAlone: !fault.LosesData)
                {
                    CutsPower = fault.Scope == FaultScope.Disks,
                    LeavesInDoubt = !fault.IsSudden,
                },
                new Random(_random.Next()));
        }
    }

    private async Task<int> MistreatAsync(ChaosCluster cluster, CancellationToken cancellation)
    {
        var injections = 0;
        var end = _history.Now + duration;
        while (Injections is { } wanted ? injections < wanted : _history.Now < end)
        {
            var isLong = false;
            if (fault.IsSudden)
            {
                // Whether a client waits for too long shows only if there is time for it.
                isLong = _random.Next(4) == 0;
                _history.Calm.Begin();
            }

            await Task.Delay(isLong ? _random.Next(6_000, 12_000) : _random.Next(500, 2500), cancellation);
            _history.Calm.End();
            await ReviveAsync(cluster, $"after {injections} injections");
            var heal = await fault.BeginAsync(cluster, _random);
            injections++;
            Note($"{_history.Now.TotalSeconds:F1} s: {fault.Name} {injections}");

            // A busy time is over when it returns, and the time until publishes work counts from there.
            await Task.Delay(fault.Name == Fault.Busy ? 0 : _random.Next(500, 4000), cancellation);
            await heal();
        }

        return injections;
    }

    /// <summary>Starts nodes that have ended by themselves, as a supervisor would.</summary>
    private async Task ReviveAsync(ChaosCluster cluster, string when)
    {
        foreach (var dead in cluster.Nodes.Where(static node => !node.IsRunning))
        {
            _deaths.Add($"{dead.Name} {when}");
        }

        await cluster.RestoreAsync();
    }

    /// <summary>Ends the faults: every channel must accept a publish soon, and the subscriptions get what they miss.</summary>
    private async Task<TimeSpan> RecoverAsync(ChaosCluster cluster)
    {
        await ReviveAsync(cluster, "at the end");
        _history.Add(new HistoryEvent { Kind = EventKind.Healed });
        var healed = _history.Now;
        foreach (var publisher in _publishers)
        {
            await publisher.StopAsync();
        }

        if (_streams is not null)
        {
            await _streams.StopAsync();
        }

        await Task.WhenAll(_first.Select(AcceptAsync));
        var recovery = _history.Now - healed;
        _history.Calm.Begin();
        await Task.WhenAll(_workloads.Select(static workload => workload.StopAsync()));
        return recovery;
    }

    private async Task AcceptAsync(ChaosPublisher publisher, int channel)
    {
        _isAccepting[channel] = await publisher.PublishOneAsync() is not null;
        if (_isAccepting[channel])
        {
            _history.Add(new HistoryEvent { Kind = EventKind.Accepted, Channel = channel });
        }
    }

    private async Task ReadAsync(ChaosCluster cluster, string[] channels)
    {
        var last = new ulong[channels.Length];
        for (var channel = 0; channel < channels.Length; channel++)
        {
            for (var node = 0; node < cluster.Nodes.Count; node++)
            {
                var deadline = _history.Now + SettleBudget;
                while (await ReplayAsync(cluster.Nodes[node], channels, channel, last) is { } failure)
                {
                    if (_history.Now > deadline)
                    {
                        throw new InvalidOperationException(
                            $"Channel {channels[channel]} cannot be read through {cluster.Nodes[node].Name}: {failure.Message}", failure);
                    }

                    await ReviveAsync(cluster, "while it was read from");
                }
            }
        }

        Note($"{_history.Now.TotalSeconds:F1} s: {string.Join(", ", channels.Zip(last, static (channel, end) => $"{channel} ends at {end}"))}");
        await Task.WhenAll(_subscribers.Select((subscriber, i) => subscriber.DrainAsync(last[i / 2])));
        if (_streams is not null)
        {
            await _streams.DrainAsync(last);
        }

        await CompareDisksAsync(cluster, last);
    }

    /// <summary>Reads a channel through a node; returns the error if the replay broke off.</summary>
    private async Task<Exception?> ReplayAsync(ClusterNode node, string[] channels, int channel, ulong[] last)
    {
        var reader = _history.Names.AddNode($"a reader through {node.Name}");
        _history.Add(new HistoryEvent { Kind = EventKind.ReplayStarted, Actor = reader, Channel = channel, IsComplete = true });

        // Publishes that were under way when their publisher stopped may still be stored and acknowledged. A message that is published from here on marks the
        // end of what this reader must have seen.
        var marker = _isAccepting[channel] ? await _first[channel].PublishOneAsync() : null;
        Exception? failure = null;
        try
        {
            await (channel < ChannelCount
                ? target.ReplayAsync(node.Endpoint, channels[channel], marker, OnMessage)
                : StreamApi.ReplayAsync(node.Endpoint, channels[channel], OnMessage));
        }
        catch (Exception e) when (e is TimeoutException or IOException or SocketException or InvalidOperationException)
        {
            failure = e;
        }

        _history.Add(new HistoryEvent { Kind = EventKind.ReplayEnded, Actor = reader, Channel = channel, IsBrokenOff = failure is not null });
        return failure;

        void OnMessage(ulong sequence, ReadOnlyMemory<byte> payload)
        {
            last[channel] = Math.Max(last[channel], sequence);
            _history.See(EventKind.Replayed, reader, channel, sequence, payload);
        }
    }

    /// <summary>
    /// Stops the nodes and compares their disks. A node that was late, or has not found its damage yet, gets another chance while there is time.
    /// </summary>
    private async Task CompareDisksAsync(ChaosCluster cluster, ulong[] last)
    {
        var deadline = _history.Now + SettleBudget;
        while (true)
        {
            await Task.WhenAll(cluster.Nodes.Select(static node => node.StopAsync()));
            try
            {
                if (ReadDisks(cluster) is not { } disks)
                {
                    return;
                }

                var isSettled = disks.Count(disk => disk.Content.Last >= last[disk.Channel]) == cluster.Nodes.Count * last.Length;
                if (isSettled || _history.Now > deadline)
                {
                    Tell(disks);
                    return;
                }

                Note($"{_history.Now.TotalSeconds:F1} s: not every replica has everything yet: "
                    + string.Join(", ", disks.Select(disk => $"{cluster.Nodes[disk.Node].Name}/{disk.Channel} {disk.Content.Last} of {last[disk.Channel]}")));
            }
            catch (StorageCorruptException damage) when (_history.Now <= deadline)
            {
                Note($"{_history.Now.TotalSeconds:F1} s: not everything is mended yet: {damage.Message}");
            }

            await cluster.RestoreAsync();
            await Task.WhenAll(cluster.Nodes.Select(target.ScrubAsync));
            for (var channel = 0; channel < last.Length; channel++)
            {
                await _first[channel].PublishOneAsync();
            }
        }
    }

    /// <summary>Content of each channel on the stopped nodes; null where the files cannot be read.</summary>
    private List<(int Node, int Channel, StoredChannel Content)>? ReadDisks(ChaosCluster cluster)
    {
        List<(int Node, int Channel, StoredChannel Content)> disks = [];
        for (var node = 0; node < cluster.Nodes.Count; node++)
        {
            if (target.ReadDisk(cluster.Nodes[node]) is not { } stored)
            {
                return null;
            }

            disks.AddRange(stored.Where(static content => content.Last > 0)
                .Select(content => (node, _history.ChannelOf(content.Messages[0].Payload.Span) ?? -1, content))
                .Where(static disk => disk.Item2 >= 0));
        }

        return disks;
    }

    private void Tell(List<(int Node, int Channel, StoredChannel Content)> disks)
    {
        foreach ((var node, var channel, var content) in disks)
        {
            _history.Add(new HistoryEvent { Kind = EventKind.ReplayStarted, Actor = node, Channel = channel, IsComplete = true });
            foreach ((var sequence, var payload) in content.Messages)
            {
                _history.See(EventKind.Replayed, node, channel, sequence, payload);
            }

            _history.Add(new HistoryEvent { Kind = EventKind.ReplayEnded, Actor = node, Channel = channel });
            _history.Add(new HistoryEvent { Kind = EventKind.Settled, Actor = node, Channel = channel, Sequence = content.Last });
        }
    }
}
