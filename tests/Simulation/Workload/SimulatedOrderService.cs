using System.Text;
using Bayou.Checker;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Simulation.Engine;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Workload;

/// <summary>
/// A publisher of jobs with a few keys, and workers that pull them from one ordered consumer. The workers stall, refuse and forget jobs, and terminate the
/// poisoned ones. No job may be sent before the earlier ones of its key are finished, nor after a later one; each poisoned job gets one dead letter.
/// </summary>
internal sealed class SimulatedOrderService(RunServices services, Random random)
{
    public const string Name = "keyed";

    private const string Channel = "*" + Name;
    private const string Dead = "dead";
    private const int Workers = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(60);
    private static readonly TimeSpan Expires = TimeSpan.FromSeconds(1);

    private readonly ServiceCalls _calls = new(Name, services, new Random(random.Next()));
    private readonly ulong _origin = (ulong)random.NextInt64(1, long.MaxValue);
    private readonly Key[] _keys = [.. Enumerable.Range(0, random.Next(2, 12)).Select(static _ => new Key())];
    private readonly StreamRetention _retention = random.Next(2) == 0 ? StreamRetention.WorkQueue : StreamRetention.Limits;
    private readonly HashSet<ulong> _terminated = [];
    private ulong _batches;
    private int _inboxes;
    private bool _hasConsumer;
    private bool _isSettled;
    private bool _hasEnded;

    public StreamSettings[] Streams =>
    [
        new() { Name = Name, Subjects = [$"{Name}.*"], Replicas = services.Plan.Replicas, Retention = _retention },
        new() { Name = Dead, Subjects = [Dead], Replicas = services.Plan.Replicas, DuplicateWindow = TimeSpan.FromDays(100) },
    ];

    /// <summary>Fewer than the batches, since a job that a full disk has refused is sent again in another one.</summary>
    private ulong Jobs => (ulong)_keys.Sum(static key => key.Published);

    public void Start()
    {
        var consumer = new ConsumerSettings
        {
            Name = Name,
            Protocol = 1,
            Stream = Name,
            AckWait = TimeSpan.FromSeconds(1),
            MaxPending = random.Next(2) == 0 ? 3 : 100,
            OrderBy = "tokens:2",
            MaxHeld = random.Next(2) == 0 ? 4 : 0,
            DeadLetters = Dead,
        };
        _calls.Ask("create the consumer", silo => silo.PutConsumerAsync(Channel, consumer), _ =>
        {
            _hasConsumer = true;
            for (var worker = 0; worker < Workers; worker++)
            {
                Pull();
            }
        });
        Publish();
    }

    /// <summary>Stops the publisher, and makes the workers finish everything.</summary>
    public void Settle() => _isSettled = true;

    /// <summary>Judges what a leader sends, whether or not it arrives.</summary>
    public void OnSent(ConsumerParcel parcel)
    {
        foreach (var (key, job) in parcel.Messages.Select(message => (_keys[message.Value.Connection], message.Value)))
        {
            if (job.Number > key.Finished + 1 || (job.Number < key.Sent && parcel.Term >= key.SentInTerm))
            {
                throw new SimulationFailureException(
                    $"{Anomaly.NonmonotonicDelivery}: {job} is sent in term {parcel.Term}, with {key.Finished} finished and {key.Sent} sent");
            }

            (key.Sent, key.SentInTerm) = job.Number > key.Sent ? (job.Number, parcel.Term) : (key.Sent, key.SentInTerm);
        }
    }

    /// <summary>Checks that all jobs are finished in time, and that the dead letters are those of the terminated ones.</summary>
    public void Drain(TimeSpan limit)
    {
        ConsumerStats? figures = null;
        ulong[]? letters = null;
        if (!services.Loop.RunUntil(() => _hasConsumer, services.Loop.Now + limit))
        {
            throw new SimulationFailureException($"{Anomaly.Unavailable}: the consumer {Name} cannot be created");
        }

        Inspect();
        if (!services.Loop.RunUntil(() => letters is not null, services.Loop.Now + limit + (Interval * _batches)))
        {
            throw new SimulationFailureException($"{Anomaly.NeverDelivered}: {Name} has not finished its jobs, and says {figures}");
        }

        if (Array.Exists(_keys, static key => key.Finished < key.Published) || !letters!.Order().SequenceEqual(_terminated.Order()))
        {
            throw new SimulationFailureException(
                $"{Anomaly.NeverDelivered}: jobs are left, or {string.Join(' ', _terminated)} were terminated with the letters {string.Join(' ', letters!)}");
        }

        services.Statistics.Count(Happening.KeyOrderJudged);

        void Inspect() => _calls.Ask("inspect the consumer", silo => silo.InspectAsync(Channel, Name), reply =>
        {
            figures = reply.Consumer;
            if (_hasEnded && figures is { PendingCount: 0, AckPendingCount: 0, DeadLetters.UnstoredCount: 0 } && figures.AckFloor == Jobs)
            {
                _calls.Ask("read the dead letters", static silo => silo.ScanAsync("*" + Dead), scanned =>
                    letters = [.. scanned.Scan!.Messages.Select(static letter => DeadLetterHeaders.Read(letter.Headers)!.Sequence)]);
            }
            else if (figures is { DeadLetters.UnstoredCount: > 0 })
            {
                // A link does not make a stream elect its first leader. In the server the call of its grain does, and here this read.
                _calls.Ask("read the dead letters", static silo => silo.ScanAsync("*" + Dead), _ => services.Loop.Schedule(5 * Interval, Inspect));
            }
            else
            {
                services.Loop.Schedule(5 * Interval, Inspect);
            }
        });
    }

    private void Publish()
    {
        if (_isSettled)
        {
            _hasEnded = true;
            return;
        }

        // The low keys are the hot ones.
        var key = Math.Min(random.Next(_keys.Length), random.Next(_keys.Length));
        var payload = Payload.Of(new Value(key, ++_keys[key].Published), maxBytes: 32);
        _calls.Store("a job", Channel, Build, () => services.Loop.Schedule(random.Exponential(Interval), Publish));

        byte[] Build()
        {
            var builder = new RecordBatchBuilder(RecordEncryption.None);
            builder.Add(NewRecord.Of(Encoding.ASCII.GetBytes($"{Name}.{key}"), [], [], [], payload));
            return builder.Build(_origin, ++_batches).ToArray();
        }
    }

    private void Pull()
    {
        var (inboxes, inbox, rest) = (services.Cluster.Consumers, $"{Name}.inbox.{++_inboxes}", random.Next(1, 4));
        var order = new PullOrder(inbox, rest, MaxBytes: 0, Expires, HasToWait: true, Heartbeat: default);
        inboxes.Listen(inbox, parcel =>
        {
            _calls.Follow(parcel.Silo);
            foreach (var message in parcel.Messages)
            {
                var work = !_isSettled && random.Next(30) == 0 ? TimeSpan.FromSeconds(3) : TimeSpan.FromMilliseconds(20);
                services.Loop.Schedule(work * random.NextDouble(), () => Answer(message));
            }

            if ((rest -= parcel.Messages.Count) <= 0 || parcel.Notice is not null)
            {
                End();
            }
        });
        _calls.Ask("send jobs", silo => silo.PullAsync(Channel, Name, order), static _ => { }, tries: 3);
        services.Loop.Schedule(2 * Expires, End);

        void End()
        {
            if (inboxes.IsHeard(inbox))
            {
                inboxes.Desert(inbox);
                services.Loop.Schedule(TimeSpan.FromMilliseconds(10) * random.NextDouble(), Pull);
            }
        }
    }

    private void Answer(ConsumerMessage message)
    {
        var (fate, key) = (_isSettled ? 99 : random.Next(100), _keys[message.Value.Connection]);
        if (fate < 3)
        {
            return;
        }

        var meaning = fate < 12 ? AckMeaning.Again : message.Sequence % 13 == 0 ? AckMeaning.Ended : AckMeaning.Done;
        key.Finished = meaning == AckMeaning.Again ? key.Finished : Math.Max(key.Finished, message.Value.Number);
        if (meaning == AckMeaning.Ended)
        {
            _terminated.Add(message.Sequence);
        }

        var ack = new ConsumerAck(message.Sequence, meaning, random.Next(2) * TimeSpan.FromMilliseconds(200), message.Deliveries);
        _calls.Ask("take an ack", silo => silo.AcknowledgeAsync(Channel, Name, [ack], isConfirmed: false), static _ => { }, tries: 3);
    }

    /// <summary>The numbers of the last jobs of one key.</summary>
    private sealed class Key
    {
        public int Published { get; set; }

        public int Finished { get; set; }

        public int Sent { get; set; }

        public ulong SentInTerm { get; set; }
    }
}
