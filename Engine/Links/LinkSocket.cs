using Bayou.Records.Network;

namespace Bayou.Links;

/// <summary>How sockets between silos are set up.</summary>
internal static class LinkSocket
{
    /// <summary>Without these limits, a connection that was cut off would stall after the network recovers, for as long as the outage lasted.</summary>
    public static readonly SilenceLimits Limits = new(UnconfirmedSeconds: 3, KeepAliveSeconds: 5, Probes: 3);

    public static void SetUp(ISocket socket)
    {
        socket.SetNoDelay();
        socket.LimitSilence(Limits);
    }
}
