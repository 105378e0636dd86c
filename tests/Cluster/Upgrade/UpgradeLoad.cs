using System.Net;
using Bayou.Checker;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.ClusterTests.Upgrade;

/// <summary>
/// Clients that work while their servers are replaced: none of them connects or subscribes a second time. Half of them know the servers, the others only the
/// gateway.
/// </summary>
internal sealed class UpgradeLoad : IAsyncDisposable
{
    private static readonly string[] Channels = ["servers", "gateway"];
    private static readonly TimeSpan AnswerBudget = TimeSpan.FromSeconds(1);

    /// <summary>On a busy machine the last deliveries of a leader that hands over can arrive late, which the manual allows.</summary>
    private readonly ChaosHistory _history = new(mayOvertake: true);
    private readonly BayouTarget _target = new();
    private readonly List<ChaosPublisher> _publishers = [];
    private readonly List<ChaosSubscriber> _subscribers = [];
    private readonly List<StanClient> _sessions = [];
    private readonly IPEndPoint[][] _servers;

    private UpgradeLoad(ServerCluster cluster, ClusterNode gateway) =>
        _servers = [[.. cluster.Nodes.Select(static node => node.Endpoint)], [gateway.Endpoint]];

    public static async Task<UpgradeLoad> StartAsync(ServerCluster cluster, ClusterNode gateway)
    {
        var load = new UpgradeLoad(cluster, gateway);
        for (var channel = 0; channel < Channels.Length; channel++)
        {
            var servers = load._servers[channel];
            load._history.Names.AddChannel(Channels[channel]);
            await load._target.OpenChannelsAsync(servers, [Channels[channel]]);
            var name = $"publisher-{channel}";
            load._publishers.Add(new ChaosPublisher(await load._target.ConnectAsync(name, servers), load._history, name, channel));
            load._subscribers.Add(await ChaosSubscriber.StartAsync(load._history, channel, members: 1, _ => servers));
            load._subscribers.Add(await ChaosSubscriber.StartAsync(load._history, channel, members: 2, _ => servers));
            load._sessions.Add(await StanClient.ConnectAsync(await NatsConnection.ConnectAsync(servers, reconnects: true)));
        }

        foreach (var publisher in load._publishers)
        {
            publisher.Start();
        }

        return load;
    }

    /// <summary>Waits until the server has recognised every session and taken a publish of it.</summary>
    public async Task ProgressAsync()
    {
        foreach (var session in _sessions)
        {
            using var timeout = new CancellationTokenSource(Timeouts.Long);
            while (!await IsKnownAsync(session))
            {
                timeout.Token.ThrowIfCancellationRequested();
            }

            await session.PublishAsync("progress", "goes on");
        }
    }

    /// <summary>Stops publishing and reads every message back through every server; returns the verdict on all that clients saw.</summary>
    public async Task<Report> FinishAsync()
    {
        for (var channel = 0; channel < Channels.Length; channel++)
        {
            await _publishers[channel].StopAsync();
            var last = 0UL;
            foreach (var server in _servers.SelectMany(static servers => servers))
            {
                last = await ReplayAsync(server, channel);
            }

            await Task.WhenAll(_subscribers.Skip(2 * channel).Take(2).Select(subscriber => subscriber.DrainAsync(last)));
        }

        foreach (var session in _sessions)
        {
            await session.CloseAsync();
        }

        return _history.Finish();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _publishers.Concat<IAsyncDisposable>(_subscribers).Concat(_sessions.Select(static session => session.Nats)))
        {
            await client.DisposeAsync();
        }
    }

    /// <summary>Whether the server knows a session; an error says that it does not. A request may be lost with a connection, and is repeated.</summary>
    private static async Task<bool> IsKnownAsync(StanClient session)
    {
        try
        {
            var ping = new Ping { ConnId = session.ConnId }.ToByteArray();
            var answer = await session.Nats.RequestAsync(session.Subjects.PingRequests, ping, AnswerBudget);
            Assert.True(answer.Payload.Length == 0, $"The session of {session.Id} is not known any more.");
            return !answer.IsNoResponders;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    /// <summary>Reads a channel to its end. Returns the last sequence.</summary>
    private async Task<ulong> ReplayAsync(IPEndPoint server, int channel)
    {
        var last = 0UL;
        var reader = _history.Names.AddNode($"a reader through {server}");
        _history.Add(new HistoryEvent { Kind = EventKind.ReplayStarted, Actor = reader, Channel = channel, IsComplete = true });
        var marker = await _publishers[channel].PublishOneAsync();
        await _target.ReplayAsync(server, Channels[channel], marker, (sequence, payload) =>
        {
            last = sequence;
            _history.See(EventKind.Replayed, reader, channel, sequence, payload);
        });
        _history.Add(new HistoryEvent { Kind = EventKind.ReplayEnded, Actor = reader, Channel = channel });
        return last;
    }
}
