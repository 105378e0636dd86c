using Bayou.Checker;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Simulation.Run;
using Bayou.Simulation.Swarm;

namespace Bayou.Simulation.Workload;

/// <summary>JetStream clients of a run, with the streams that they use.</summary>
internal sealed class StreamClients
{
    private static readonly TimeSpan CreateWithin = TimeSpan.FromMinutes(1);

    /// <summary>Window longer than all the hours by which a run's clocks jump: ids are kept by the time of the channel.</summary>
    private static readonly TimeSpan DuplicateWindow = TimeSpan.FromDays(100);

    private static readonly TimeSpan ShortWindow = TimeSpan.FromSeconds(1);

    private readonly RunServices _services;
    private readonly ServiceCalls _calls;
    private readonly ConsumerBook _book;
    private readonly List<SimulatedWriter> _writers = [];
    private readonly List<SimulatedKeyClient> _keyClients = [];
    private readonly List<SimulatedConsumer> _consumers = [];
    private readonly SimulatedTimerClient? _timers;
    private readonly SimulatedOrderService? _orders;

    public StreamClients(RunServices services, IReadOnlyList<SimulatedGateway> gateways, Random random)
    {
        _services = services;
        _calls = new ServiceCalls("streams", services, new Random(random.Next()));
        _book = new ConsumerBook(services, services.Plan.Channels.Count);
        for (var i = 0; i < Plan.Streams.Count * Plan.Writers; i++)
        {
            var (channel, gateway) = (services.Plan.Channels.Count + (i % Plan.Streams.Count), gateways[i % gateways.Count]);
            if (Plan.Streams[i % Plan.Streams.Count].IsBucket)
            {
                _keyClients.Add(new SimulatedKeyClient(i + 1, gateway, channel, services, new Random(random.Next())));
            }
            else
            {
                _writers.Add(new SimulatedWriter($"w{i + 1}", gateway, channel, services, new Random(random.Next())));
            }
        }

        foreach (var consumer in Plan.Consumers)
        {
            _consumers.AddRange(Enumerable.Range(1, consumer.Clients)
                .Select(number => new SimulatedConsumer(number, consumer, services, _book, new Random(random.Next()))));
        }

        _timers = services.Plan.HasTimers ? new SimulatedTimerClient(services, new Random(random.Next())) : null;
        if (services.Plan.HasKeyOrder)
        {
            var (orders, others) = (_orders = new SimulatedOrderService(services, new Random(random.Next())), services.Cluster.Consumers.Sent);
            services.Cluster.Consumers.Sent = parcel => (parcel.Consumer == SimulatedOrderService.Name ? orders.OnSent : others)(parcel);
        }
    }

    /// <summary>Whether every message was acknowledged.</summary>
    public bool HaveConsumed => Plan.Consumers.All(consumer => _book.HasConsumed(consumer.Name, Last));

    private StreamsPlan Plan => _services.Plan.Streams;

    /// <summary>Newest message of the stream that has consumers.</summary>
    private ulong Last => _services.Cluster.Machines.Max(machine => machine.Program?.Service?.LastSequenceOf(Plan.Streams[0].Channel) ?? 0);

    /// <summary>Creates the streams, before the clients and the faults begin.</summary>
    public void Create()
    {
        var created = 0;
        for (var i = 0; i < Plan.Streams.Count; i++)
        {
            var stream = Plan.Streams[i];
            if (stream.IsBucket || stream.IsQueue)
            {
                _services.History.Add(
                    new HistoryEvent { Kind = EventKind.Sparse, Channel = _services.Plan.Channels.Count + i, Sequence = (ulong)stream.History });
            }

            var settings = new StreamSettings
            {
                Name = stream.Name,
                Subjects = [$"{stream.Name}.*"],
                MaxMessagesPerSubject = stream.History,
                Retention = stream.IsQueue ? StreamRetention.WorkQueue : StreamRetention.Limits,
                DuplicateWindow = stream.ForgetsIds ? ShortWindow : DuplicateWindow,
                Replicas = _services.Plan.Replicas,
            };
            _calls.Ask($"create {stream}", silo => silo.CreateStreamAsync(settings), _ => created++);
        }

        var others = _timers is null ? _orders?.Streams ?? [] : [_timers.Settings];
        foreach (var settings in others)
        {
            _calls.Ask($"create {settings.Name}", silo => silo.CreateStreamAsync(settings), _ => created++);
        }

        if (!_services.Loop.RunUntil(() => created == Plan.Streams.Count + others.Length, _services.Loop.Now + CreateWithin))
        {
            throw new SimulationFailureException($"The streams were not created within {CreateWithin}.");
        }
    }

    public void Start()
    {
        _writers.ForEach(static writer => writer.Start());
        _keyClients.ForEach(static client => client.Start());
        _consumers.ForEach(static consumer => consumer.Start());
        _timers?.Start();
        _orders?.Start();
    }

    /// <summary>Stops the publishers, and makes the consumers acknowledge everything.</summary>
    public void Settle()
    {
        _writers.ForEach(static writer => writer.Stop());
        _keyClients.ForEach(static client => client.Stop());
        _consumers.ForEach(static consumer => consumer.Settle());
        _timers?.Stop();
        _orders?.Settle();
        _services.Cluster.Consumers.LossRate = 0;
    }

    /// <summary>Gives the consumers enough time: the checker says what is missing, and they themselves must find that nothing is.</summary>
    public void Drain(TimeSpan limit)
    {
        _timers?.Drain(limit);
        _orders?.Drain(limit);
        foreach (var consumer in Plan.Consumers)
        {
            _book.Close(consumer.Name);
            ConsumerStats? figures = null;
            Ask();
            if (!_services.Loop.RunUntil(() => figures is { PendingCount: 0, AckPendingCount: 0 }, _services.Loop.Now + limit))
            {
                throw new SimulationFailureException(
                    $"{consumer.Name} says that {figures?.PendingCount} messages are to come, and {figures?.AckPendingCount} to be acknowledged.");
            }

            void Ask() => _calls.Ask($"inspect {consumer.Name}", silo => silo.InspectAsync(Plan.Streams[0].Channel, consumer.Name), reply =>
            {
                figures = reply.Consumer;
                if (figures is not { PendingCount: 0, AckPendingCount: 0 })
                {
                    _services.Loop.Schedule(TimeSpan.FromMilliseconds(100), Ask);
                }
            });
        }
    }
}
