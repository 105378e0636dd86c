using System.Text;
using Bayou.Checker;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Simulation.Engine;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Workload;

/// <summary>The client of a stream with TTLs, schedules and atomic batches. It publishes and reads by turns, and a <see cref="TimerBook"/> judges.</summary>
internal sealed class SimulatedTimerClient(RunServices services, Random random)
{
    private const string Name = "timed";
    private const string Channel = "*" + Name;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly TimerBook _book = new(Name);
    private readonly ServiceCalls _calls = new(Name, services, new Random(random.Next()));
    private readonly ulong _origin = (ulong)random.NextInt64(1, long.MaxValue);
    private ulong _batches;
    private bool _isStopped;
    private bool _hasEnded;

    public StreamSettings Settings => new()
    {
        Name = Name,
        Subjects = [$"{Name}.>"],
        Replicas = services.Plan.Replicas,
        AllowsTtl = true,
        AllowsSchedules = true,
        AllowsRollup = true,
    };

    public void Start() => Publish(_book.Ticker, Rest);

    public void Stop() => _isStopped = true;

    /// <summary>Checks that everything that is due happens in time.</summary>
    public void Drain(TimeSpan limit)
    {
        var until = services.Loop.Now + limit;
        (Anomaly Anomaly, string What)? open = (Anomaly.Unavailable, "the stream does not answer");
        services.Loop.RunUntil(() => _hasEnded, until);
        Look();
        if (!services.Loop.RunUntil(() => open is null, until))
        {
            throw new SimulationFailureException($"{open!.Value.Anomaly}: {open.Value.What}");
        }

        void Look() => Read((seen, stored) =>
        {
            if ((open = _book.FindOpen(seen, stored)) is not null)
            {
                services.Loop.Schedule(5 * Interval, Look);
            }
        });
    }

    private void Rest() => services.Loop.Schedule(random.Exponential(Interval), () =>
    {
        if (_isStopped)
        {
            Publish(_book.EndOfTicker, () => _hasEnded = true);
        }
        else if (random.Next(5) == 0)
        {
            Read((_, _) => Rest());
        }
        else
        {
            Publish(_book.Draw(random, SimulatedCluster.Start + services.Loop.Now), Rest);
        }
    });

    private void Publish(TimedPublish publish, Action then) => _calls.Store(publish.Subject, Channel, () => Build(publish), () =>
    {
        _book.OnAcknowledged(publish);
        then();
    });

    private byte[] Build(TimedPublish publish)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var lines in publish.Headers)
        {
            builder.Add(NewRecord.Of(Encoding.ASCII.GetBytes(publish.Subject), [], [], Encoding.ASCII.GetBytes($"NATS/1.0\r\n{lines}\r\n"), "x"u8));
        }

        return builder.Build(_origin, ++_batches).ToArray();
    }

    private void Read(Action<IReadOnlyList<TimedMessage>, ulong> then) => _calls.Ask("read everything", silo => silo.ScanAsync(Channel), reply =>
    {
        var (messages, asked, stored) = reply.Scan!;
        TimedMessage[] seen = [.. messages.Select(static message =>
            new TimedMessage(message.Sequence, UnixTime.FromNanoseconds(message.Timestamp), message.Subject, Encoding.ASCII.GetString(message.Headers)))];
        if (_book.Judge(seen, asked).ToArray() is [var (anomaly, what), ..])
        {
            throw new SimulationFailureException($"{anomaly}: {what}");
        }

        services.Statistics.Count(Happening.TimersJudged);
        then(seen, stored);
    });
}
