using System.Net;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>
/// Carries messages between nodes, with the faults of Orleans' connections. Messages overtake each other, since Orleans hands each one to the thread pool. None
/// arrives twice: when a connection breaks, Orleans reports what it was writing as failed, although that may have arrived, and loses what it had written.
/// </summary>
internal sealed class GrainWire(EventLoop loop, Random random, Func<IPAddress, IPAddress, bool> isCut, Func<IPAddress, IPAddress, TimeSpan> drawDelay)
{
    /// <summary>How often TCP tries again to get through a cut.</summary>
    private static readonly TimeSpan Retransmission = TimeSpan.FromMilliseconds(200);

    /// <summary>How long Orleans tries to open a connection.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<(GrainNode From, GrainNode To), List<Action>> _held = [];

    public double FaultRate { get; set; }

    public bool IsCut(GrainNode from, GrainNode to) => isCut(from.Machine, to.Machine);

    /// <summary>Sends a message to another node.</summary>
    /// <param name="from">The node whose process runs now.</param>
    /// <param name="to">The receiver.</param>
    /// <param name="arrive">Runs in the receiver's process.</param>
    /// <param name="refuse">Runs in the sender's process if that learns of a failure.</param>
    public void Send(GrainNode from, GrainNode to, Action arrive, Action<Exception>? refuse = null)
    {
        if (!from.IsOpen)
        {
            return;
        }

        var delay = drawDelay(from.Machine, to.Machine);
        if (!to.IsOpen)
        {
            Refuse(IsCut(from, to) ? ConnectTimeout : 2 * delay, OrleansParts.Rejection("Exception while sending message: unable to connect."));
            return;
        }

        if (FaultRate > 0 && random.NextDouble() < FaultRate)
        {
            var fault = (Fault)random.Next(Enum.GetValues<Fault>().Length);
            loop.Trace.Write(from.Process.Name, $"grain message to {to.Process.Name}: {fault}");
            if (fault is Fault.Refused or Fault.RefusedButDelivered)
            {
                Refuse(delay, new SiloUnavailableException());
            }

            if (fault is Fault.Refused or Fault.Lost)
            {
                return;
            }

            // From a millisecond to four seconds, each order of magnitude as often as the others.
            delay += fault is Fault.Slow or Fault.Slower ? TimeSpan.FromMilliseconds(Math.Pow(fault is Fault.Slow ? 50 : 4000, random.NextDouble())) : default;
        }

        if (IsCut(from, to))
        {
            Hold(from, to, Deliver);
        }
        else
        {
            Deliver();
        }

        void Deliver() => to.Schedule(delay, arrive);

        void Refuse(TimeSpan after, Exception exception) => from.Schedule(after, () => refuse?.Invoke(exception));
    }

    private void Hold(GrainNode from, GrainNode to, Action deliver)
    {
        if (!_held.TryGetValue((from, to), out var held))
        {
            _held[(from, to)] = held = [];
            loop.Schedule(Retransmission, () => Retransmit(from, to));
        }

        held.Add(deliver);
    }

    private void Retransmit(GrainNode from, GrainNode to)
    {
        if (!from.IsOpen || !to.IsOpen || from.HasGivenUp(to))
        {
            _held.Remove((from, to));
        }
        else if (IsCut(from, to))
        {
            loop.Schedule(Retransmission, () => Retransmit(from, to));
        }
        else if (_held.Remove((from, to), out var held))
        {
            held.ForEach(static deliver => deliver());
        }
    }

    private enum Fault
    {
        Slow,
        Slower,
        Lost,
        Refused,
        RefusedButDelivered,
    }
}
