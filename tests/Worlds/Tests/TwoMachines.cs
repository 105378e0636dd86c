using System.Net;
using Bayou.Records.Network;
using Bayou.Simulation.Engine;
using Bayou.Worlds.Simulated.Network;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>A caller and a server on a virtual network, each a process on a machine of its own.</summary>
internal sealed class TwoMachines : IDisposable
{
    public static readonly IPAddress CallerAddress = IPAddress.Parse("198.18.0.1");
    public static readonly IPAddress ServerAddress = IPAddress.Parse("198.18.0.2");
    public static readonly IPEndPoint Service = new(ServerAddress, 4222);

    public TwoMachines(int seed = 1)
    {
        Internet = new VirtualInternet(Loop, new Random(seed));
        (Caller, Server) = (new VirtualProcess(Loop, "caller"), new VirtualProcess(Loop, "server"));
        (CallerNetwork, ServerNetwork) = (Internet.Attach(CallerAddress, Caller), Internet.Attach(ServerAddress, Server));
        Port = ServerNetwork.Listen(new IPEndPoint(IPAddress.Any, Service.Port));
    }

    public EventLoop Loop { get; } = new();

    public VirtualInternet Internet { get; }

    public VirtualProcess Caller { get; }

    public VirtualProcess Server { get; }

    public INetwork CallerNetwork { get; }

    public INetwork ServerNetwork { get; }

    public IPort Port { get; }

    /// <summary>Starts work in an event of a process.</summary>
    public Task<T> Start<T>(VirtualProcess process, Func<Task<T>> work)
    {
        Task<T>? started = null;
        process.Schedule(TimeSpan.Zero, () => started = work());
        Loop.RunUntil(Loop.Now);
        return started!;
    }

    /// <summary>Runs the loop until the work has ended, and returns its result or throws its exception.</summary>
    public T Finish<T>(Task<T> work)
    {
        Assert.True(Loop.RunUntil(() => work.IsCompleted, Loop.Now + TimeSpan.FromHours(1)), "The work hangs.");
        return work.GetAwaiter().GetResult();
    }

    public void Wait(double seconds) => Loop.RunUntil(Loop.Now + TimeSpan.FromSeconds(seconds));

    public Task<ISocket> Call(EndPoint? server = null, SilenceLimits? limits = null, CancellationTokenSource? cancel = null) =>
        Start(Caller, () => CallerNetwork.ConnectAsync(server ?? Service, new CallOptions(Limits: limits), cancel?.Token ?? CancellationToken.None));

    public ISocket Accept() => Finish(Start(Server, () => Port.AcceptAsync(CancellationToken.None).AsTask()));

    public (ISocket Caller, ISocket Server) Connect(SilenceLimits? limits = null) => (Finish(Call(limits: limits)), Accept());

    /// <summary>Reads until so many bytes have come, or the peer has closed.</summary>
    public Task<byte[]> Read(ISocket socket, int count, CancellationTokenSource? cancel = null) => Start(OwnerOf(socket), async () =>
    {
        // The loops of Stream leave the context of the process, which only a run that has taken the pool over survives.
        var (stream, bytes, filled) = (socket.OpenStream(ownsSocket: false), new byte[count], 0);
        while (filled < count && await stream.ReadAsync(bytes.AsMemory(filled), cancel?.Token ?? CancellationToken.None) is > 0 and var read)
        {
            filled += read;
        }

        return bytes[..filled];
    });

    public Task<bool> Write(ISocket socket, byte[] bytes) => Start(OwnerOf(socket), async () =>
    {
        await socket.OpenStream(ownsSocket: false).WriteAsync(bytes, CancellationToken.None);
        return true;
    });

    public void Dispose() => Loop.Dispose();

    private static VirtualProcess OwnerOf(ISocket socket) => ((VirtualSocket)socket).Owner.Process;
}
