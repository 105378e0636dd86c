using System.Net;

namespace Bayou.Records.Network;

/// <summary>A bound TCP port. Connections that it has accepted stay open after its disposal.</summary>
public interface IPort : IDisposable
{
    /// <summary>The address, with the port actually bound.</summary>
    IPEndPoint Endpoint { get; }

    ValueTask<ISocket> AcceptAsync(CancellationToken cancellation);
}
