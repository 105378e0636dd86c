using System.IO.Pipelines;
using System.Net;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Connections;

/// <summary>The two directions of a connection and the ways to end it.</summary>
internal interface IConnectionTransport : IOutboundTransport
{
    IPEndPoint? RemoteEndPoint { get; }

    PipeReader Input { get; }

    /// <summary>Makes a read that waits return at once. Any thread.</summary>
    void CancelRead();

    /// <summary>Says that nothing more will be written, and why. What the other end sends until it follows can still be read.</summary>
    ValueTask EndOutputAsync(ClosedReason reason);

    /// <summary>Ends the connection without writing anything more. Any thread.</summary>
    void Abort();
}

/// <summary>Where a connection's outbound bytes go.</summary>
internal interface IOutboundTransport
{
    /// <summary>
    /// Writes all of the bytes; they belong to the caller again when the task completes. Not called again before that.
    /// </summary>
    ValueTask WriteAsync(ReadOnlyMemory<byte> bytes);
}
