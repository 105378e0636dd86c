using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>A bound port, with the connections that the kernel has made and the process has not accepted yet.</summary>
internal sealed class VirtualPort(VirtualNetwork owner, IPEndPoint endpoint, bool listens) : IPort
{
    private readonly Queue<VirtualSocket> _backlog = new();
    private readonly Readiness _acceptable = new(owner.Process);
    private bool _isClosed;

    public VirtualNetwork Owner => owner;

    public IPEndPoint Endpoint => endpoint;

    public bool Listens => listens;

    public bool Covers(IPAddress address) => Kernel.IsAny(endpoint.Address) || endpoint.Address.Equals(address);

    public void Take(VirtualSocket called)
    {
        _backlog.Enqueue(called);
        _acceptable.Raise();
    }

    public async ValueTask<ISocket> AcceptAsync(CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_isClosed, typeof(Socket));
        using var watch = _acceptable.Watch(cancellation);
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            if (_isClosed)
            {
                throw new SocketException((int)SocketError.OperationAborted);
            }

            if (_backlog.TryDequeue(out var called))
            {
                return called;
            }

            await _acceptable;
        }
    }

    public void Dispose()
    {
        _isClosed = true;
        owner.Kernel.Unbind(this);
        while (_backlog.TryDequeue(out var called))
        {
            called.Reset();
        }

        _acceptable.Raise();
    }
}
