using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Simulation.Engine;
using Bayou.Simulation.Hosting;
using Bayou.Simulation.Network;
using Bayou.Simulation.Run;
using Bayou.Simulation.Swarm;

namespace Bayou.Simulation.Tests.Hosting;

/// <summary>Three silos on a virtual clock without random faults, and one gateway that publishes a message at a time.</summary>
internal sealed class QuietCluster : IDisposable
{
    public const string Channel = "c1";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    private readonly SimulatedCluster _cluster;
    private readonly ulong _origin;
    private ulong _lastNumber;
    private int _target;

    /// <param name="seed">What timing follows from.</param>
    /// <param name="change">Sets the limits of the channel.</param>
    /// <param name="delay">What the network takes beyond the usual.</param>
    /// <param name="knownLevelOf">The level of formats that a silo knows, by its name.</param>
    /// <param name="isAlone">Whether there is one silo only.</param>
    /// <param name="size">The number of silos otherwise.</param>
    /// <param name="hasDamage">Whether the test damages a disk.</param>
    public QuietCluster(
        int seed, Func<WorkloadPlan, WorkloadPlan> change, TimeSpan delay = default, Func<string, int>? knownLevelOf = null, bool isAlone = false,
        int size = 3, bool hasDamage = false)
    {
        var random = new Random(seed);
        var plan = SwarmPlan.Draw(random) with
        {
            Faults = hasDamage ? new Dictionary<FaultKind, TimeSpan> { [FaultKind.BitRot] = TimeSpan.FromDays(1) } : [],
            Silos = [.. Enumerable.Range(1, isAlone ? 1 : size).Select(static number => $"n{number}")],
            Replicas = isAlone ? 1 : 3,
            Channels = [Channel],

            // Silos serve requests about streams where the plan has any; tests create their own.
            Streams = new StreamsPlan { Streams = [new("unused", Keys: 0, History: 0)] },
            Network = NetworkConditions.Good with { MeanExtraDelay = NetworkConditions.Good.MeanExtraDelay + delay },
        };
        plan = knownLevelOf is null ? plan : plan with { KnownLevelOf = knownLevelOf };
        _origin = (ulong)random.NextInt64(1, long.MaxValue);
        _cluster = new SimulatedCluster(
            plan with { Workload = change(plan.Workload with { MaxMessages = 0, MaxAge = TimeSpan.Zero }) }, random, new Trace());
        _cluster.Network.Conditions = plan.Network;
        foreach (var machine in Machines)
        {
            machine.Start();
        }
    }

    public EventLoop Loop => _cluster.Loop;

    public VirtualNetwork Network => _cluster.Network;

    public IReadOnlyList<Machine> Machines => _cluster.Machines;

    /// <summary>Leader of the channel, as far as a silo knows it.</summary>
    public Machine? Leader => Machines.FirstOrDefault(machine => machine.Program?.ViewOf(Channel) is { IsLeading: true });

    /// <summary>Where clients of consumers listen.</summary>
    public ConsumerInboxes Inboxes => _cluster.Consumers;

    /// <summary>Level that a server would have to know to open a disk if the power failed now.</summary>
    public int RequiredLevelOf(Machine machine)
    {
        using var store = _cluster.OpenCopy(machine.Disk);
        return store.Level;
    }

    /// <summary>Ends all silos, in an orderly way or not, and starts them.</summary>
    public void Restart(bool isOrderly)
    {
        foreach (var machine in Machines)
        {
            if (isOrderly)
            {
                machine.Stop(TimeSpan.FromSeconds(10));
                RunUntil(() => !machine.IsUp, TimeSpan.FromSeconds(11));
            }
            else
            {
                machine.CutPower();
            }
        }

        foreach (var machine in Machines)
        {
            machine.Start();
        }

        RunUntil(() => Machines.All(static machine => machine.Program is { IsWhole: true }), TimeSpan.FromMinutes(1));
    }

    public void Run(TimeSpan time) => Loop.RunUntil(Loop.Now + time);

    public bool RunUntil(Func<bool> isDone, TimeSpan limit) => Loop.RunUntil(isDone, Loop.Now + limit);

    /// <summary>Gives the channel another number of replicas, and waits until the servers agree on that.</summary>
    public void Resize(int replicas)
    {
        var stream = new StreamSettings { Name = Channel, Channel = Channel, Subjects = [Channel], Replicas = replicas };
        var isDone = false;
        void Try()
        {
            var machine = Machines.First(static machine => machine.IsUp);
            machine.UpdateStream(stream, answer =>
            {
                isDone = answer;
                if (!answer)
                {
                    Loop.Schedule(RetryPause, Try);
                }
            });
        }

        Try();
        if (!RunUntil(() => isDone, TimeSpan.FromMinutes(1)))
        {
            throw new InvalidOperationException($"The channel was not given {replicas} replicas within a minute.");
        }
    }

    /// <summary>Publishes a text to the leader and waits for its sequence, under one number for as long as it takes.</summary>
    public ulong Publish(string text, string channel = Channel)
    {
        var bytes = Build(text);
        var stored = 0UL;
        void Try() => Machines[_target].Publish(channel, [.. bytes], reply =>
        {
            stored = reply.FirstSequence;
            if (reply.Outcome != PublishOutcome.Stored)
            {
                var hinted = Machines.ToList().FindIndex(machine => machine.Name == reply.Leader);
                _target = hinted >= 0 ? hinted : (_target + 1) % Machines.Count;
                Loop.Schedule(RetryPause, Try);
            }
        });

        Try();
        return RunUntil(() => stored > 0, TimeSpan.FromMinutes(1))
            ? stored
            : throw new InvalidOperationException($"\"{text}\" was not stored within a minute.");
    }

    /// <summary>The answer of one silo to a text, if there is one in that time.</summary>
    public PublishOutcome? Publish(string text, Machine machine, TimeSpan limit)
    {
        PublishOutcome? outcome = null;
        machine.Publish(Channel, Build(text), reply => outcome = reply.Outcome);
        RunUntil(() => outcome is not null, limit);
        return outcome;
    }

    /// <summary>Sends a JetStream client's request to one silo after the other until it is served.</summary>
    public ServiceReply Ask(Func<HostChannelService, Task<ServiceReply>> request)
    {
        for (var i = 0; i < 1000; i++)
        {
            ServiceReply? reply = null;
            Machines[i % Machines.Count].Serve(request, answer => reply = answer);
            RunUntil(() => reply is not null, TimeSpan.FromMinutes(1));
            if (reply is { IsServed: true } served)
            {
                return served;
            }

            Run(RetryPause);
        }

        throw new InvalidOperationException("No silo serves the request.");
    }

    /// <summary>Messages of a channel on one silo; null if it has no such channel.</summary>
    public List<(ulong Sequence, string Text)>? Read(Machine machine, string channel = Channel)
    {
        var messages = new List<(ulong, string)>();
        return machine.Program!.TryRead(channel, (sequence, payload) => messages.Add((sequence, Encoding.UTF8.GetString(payload.Span)))) ? messages : null;
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>The next batch of the gateway.</summary>
    public byte[] Build(string text)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of([], [], [], [], Encoding.UTF8.GetBytes(text)));
        return builder.Build(_origin, ++_lastNumber).ToArray();
    }
}
