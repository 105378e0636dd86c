using Bayou.Simulation.Engine;
using Bayou.Simulation.Hosting;
using Bayou.Simulation.Run;

namespace Bayou.Simulation.Workload;

/// <summary>Sends the requests of a subscriber or an operator to the leader of the channel, again and again until one is served.</summary>
internal sealed class ServiceCalls(string name, RunServices services, Random random)
{
    private static readonly TimeSpan TryTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestBackOff = TimeSpan.FromMilliseconds(200);

    private readonly LeaderGuess _target = new(services, random);

    /// <summary>Takes a silo for the leader after it has sent something.</summary>
    public void Follow(string silo) => _target.Follow(silo);

    /// <summary>
    /// Sends a request until the first good answer, with which <paramref name="served"/> is called once, but at most so many <paramref name="tries"/>.
    /// </summary>
    public void Ask(string what, Func<HostChannelService, Task<ServiceReply>> ask, Action<ServiceReply> served, int tries = int.MaxValue)
    {
        // The try that is under way; 0 for none.
        var (sent, underWay, isServed) = (0, 0, false);
        Try();

        void Try()
        {
            var (number, machine) = (underWay = ++sent, _target.Machine);
            services.Trace.Write(name, $"asks {machine.Name} to {what}");
            services.Loop.Schedule(Delay(), () => machine.Serve(ask, reply => services.Loop.Schedule(Delay(), () => OnReply(number, reply))));
            services.Loop.Schedule(TryTime, () => OnReply(number, ServiceReply.Elsewhere(null)));
        }

        void OnReply(int number, ServiceReply reply)
        {
            if (isServed)
            {
                return;
            }

            if (reply.IsServed)
            {
                isServed = true;
                served(reply);
            }
            else if (number == underWay && sent < tries)
            {
                underWay = 0;
                _target.Follow(reply.Leader);
                services.Loop.Schedule(LongestBackOff * random.NextDouble(), Try);
            }
        }
    }

    /// <summary>Stores a batch. After a refusal it is built again with the next number, as a gateway does when its client repeats a publish.</summary>
    public void Store(string what, string channel, Func<byte[]> build, Action stored)
    {
        var batch = build();
        Ask($"store {what}", silo => silo.StoreAsync(channel, [.. batch]), reply =>
        {
            if (reply.IsRefused)
            {
                services.Trace.Write(name, $"is refused {what}");
                services.Loop.Schedule(LongestBackOff * random.NextDouble(), () => Store(what, channel, build, stored));
            }
            else
            {
                stored();
            }
        });
    }

    private TimeSpan Delay()
    {
        var conditions = services.Cluster.Network.Conditions;
        return conditions.MinDelay + random.Exponential(conditions.MeanExtraDelay);
    }
}
