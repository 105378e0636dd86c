using System.IO.Pipelines;
using System.Net;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Transports;

/// <summary>The two directions of a connection and the ways to end it.</summary>
internal interface IConnectionTransport : IOutboundTransport
{
    IPEndPoint? RemoteEndPoint { get; }

    PipeReader Input { get; }

    /// <summary>Null if a broken socket ends the input with an exception, and without the bytes that are still unread.</summary>
    ArrivedInput? Arrived => null;

    /// <summary>Null unless this layer is the one that encrypts.</summary>
    TlsPeer? Tls => null;

    /// <summary>Makes a pending read return at once. Any thread.</summary>
    void CancelRead();

    /// <summary>Signals the end of output, with the reason. Input can still be read until the peer closes too.</summary>
    ValueTask EndOutputAsync(ClosedReason reason);

    /// <summary>Ends the connection without writing anything more. Any thread.</summary>
    void Abort();
}

/// <summary>Where a connection's outbound bytes go.</summary>
internal interface IOutboundTransport
{
    /// <summary>Writes all the bytes. The caller may reuse the buffer, and call again, only after the task completes.</summary>
    ValueTask WriteAsync(ReadOnlyMemory<byte> bytes);
}
