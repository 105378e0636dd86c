using System.Net.Sockets;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>The way between two machines, or from one to itself, with the open sockets at both ends.</summary>
internal sealed class Wire(VirtualInternet internet, Kernel one, Kernel other)
{
    private static readonly TimeSpan LeastJitter = TimeSpan.FromMicroseconds(20);

    public VirtualInternet Internet => internet;

    public HashSet<VirtualSocket> Sockets { get; } = [];

    public TimeSpan Delay { get; set; } = TimeSpan.FromMicroseconds(one == other ? 10 : 100);

    public bool IsCut { get; private set; }

    /// <summary>Whether bytes get through.</summary>
    public bool IsOpen => !IsCut && !one.IsSilent && !other.IsSilent;

    public TimeSpan DrawDelay() => Delay + ((LeastJitter + (Delay / 4)) * internet.Random.NextDouble());

    public void SetCut(bool isCut)
    {
        if (IsCut != isCut)
        {
            IsCut = isCut;
            OnChanged();
        }
    }

    public void OnChanged()
    {
        foreach (var socket in Sockets)
        {
            socket.OnWireChanged();
        }
    }

    public void ResetConnections()
    {
        foreach (var socket in Sockets.ToList())
        {
            socket.Break(SocketError.ConnectionReset);
        }
    }

    public void ForgetSocketsOf(Kernel kernel)
    {
        foreach (var socket in Sockets.Where(socket => socket.Owner.Kernel == kernel).ToList())
        {
            socket.Break(SocketError.NetworkDown);
        }

        OnChanged();
    }
}
