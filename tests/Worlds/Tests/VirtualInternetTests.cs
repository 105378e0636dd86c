using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;
using Bayou.Simulation.Engine;
using Xunit;
using static Bayou.Worlds.Tests.TwoMachines;

namespace Bayou.Worlds.Tests;

public sealed class VirtualInternetTests : IDisposable
{
    private const int MoreThanBuffers = 5 << 20;

    private static readonly SilenceLimits Limits = new(UnconfirmedSeconds: 3, KeepAliveSeconds: 5, Probes: 3);
    private static readonly byte[] Word = [1, 2, 3];

    private readonly TwoMachines _net = new();

    [Fact]
    public void Bytes_ArriveInOrder_AndASeedRepeatsItsRun()
    {
        Assert.Equal(HashOf(seed: 1), HashOf(seed: 1));
        Assert.NotEqual(HashOf(seed: 1), HashOf(seed: 2));

        static ulong HashOf(int seed)
        {
            using var net = new TwoMachines(seed);
            var (caller, server) = net.Connect();
            var bytes = Noise(50_000);
            var read = net.Read(server, bytes.Length);
            Assert.All(bytes.Chunk(100), piece => net.Finish(net.Write(caller, piece)));
            Assert.Equal(bytes, net.Finish(read));
            return net.Loop.Trace.Hash;
        }
    }

    [Fact]
    public void Write_CostsOneEvent_UnlessItIsSplit()
    {
        var (caller, server) = _net.Connect();
        var read = _net.Read(server, 2000);
        var before = _net.Loop.EventCount;
        var events = 0L;
        for (var i = 0; i < 200; i++, before = _net.Loop.EventCount)
        {
            Assert.True(caller.SendAllAsync(new byte[10]).AsTask().IsCompletedSuccessfully);
            _net.Wait(1);
            events += _net.Loop.EventCount - before;
        }

        Assert.True(read.IsCompletedSuccessfully);
        Assert.InRange(events, 201, 240);
    }

    [Fact]
    public void PausedProcess_IsConnectedTo_AndHoldsTheWriterBack()
    {
        _net.Server.Pause();
        var bytes = Noise(MoreThanBuffers);
        var write = _net.Write(_net.Finish(_net.Call()), bytes);
        _net.Wait(60);
        Assert.False(write.IsCompleted);
        _net.Server.Resume();
        Assert.True(bytes.AsSpan().SequenceEqual(_net.Finish(_net.Read(_net.Accept(), bytes.Length))));
        Assert.True(_net.Finish(write));
    }

    [Fact]
    public void Delay_IsTakenInEachDirection()
    {
        _net.Internet.SetDelay(ServerAddress, CallerAddress, TimeSpan.FromSeconds(1));
        _net.Finish(_net.Call());
        Assert.InRange(_net.Loop.Now.TotalSeconds, 2, 2.6);
    }

    [Fact]
    public void Cut_HoldsBytesAndCalls_UntilItHeals()
    {
        var (caller, server) = _net.Connect();
        _net.Internet.SetCut(CallerAddress, ServerAddress, isCut: true);
        _net.Finish(_net.Write(caller, Word));
        var (read, call) = (_net.Read(server, Word.Length), _net.Call());
        _net.Wait(60);
        Assert.Equal((true, false, false), (_net.Internet.IsCut(ServerAddress, CallerAddress), read.IsCompleted, call.IsCompleted));
        _net.Internet.SetCut(CallerAddress, ServerAddress, isCut: false);
        Assert.Equal(Word, _net.Finish(read));
        Assert.Equal(Service, _net.Finish(call).RemoteEndPoint);

        // The limit of the cut that has healed must not end the connection later.
        _net.Wait(3600);
        _net.Finish(_net.Write(caller, Word));
        Assert.Equal(Word, _net.Finish(_net.Read(server, Word.Length)));
    }

    [Theory]
    [InlineData(false, true, 924)]
    [InlineData(true, true, 3)]
    [InlineData(true, false, 10)]
    public void LongCut_BreaksAConnection_WhoseOtherEndIsResetWhenItSends(bool hasLimits, bool writes, int seconds)
    {
        var (caller, server) = _net.Connect(hasLimits ? Limits : null);
        _net.Internet.SetCut(CallerAddress, ServerAddress, isCut: true);
        _net.Finish(_net.Write(caller, writes ? Word : []));
        Assert.Equal(SocketError.TimedOut, FailureOf(_net.Read(caller, 1)));
        Assert.Equal(seconds, _net.Loop.Now.TotalSeconds, tolerance: 0.1);
        _net.Internet.SetCut(CallerAddress, ServerAddress, isCut: false);
        _net.Finish(_net.Write(server, Word));
        Assert.Equal(SocketError.ConnectionReset, FailureOf(_net.Read(server, 1)));
    }

    [Fact]
    public void ReaderThatMakesNoRoom_BreaksAConnectionWithLimits() =>
        Assert.Equal(SocketError.TimedOut, FailureOf(_net.Write(_net.Connect(Limits).Caller, new byte[MoreThanBuffers])));

    [Fact]
    public void EndOfAProcess_ClosesItsPortsAndConnections_AndResetsThoseWithUnreadBytes()
    {
        var (quiet, unread) = (_net.Connect(), _net.Connect());
        _net.Finish(_net.Write(unread.Caller, Word));
        _net.Wait(1);
        _net.Finish(_net.Write(quiet.Server, Word));
        _net.Server.End();
        Assert.Equal(Word, _net.Finish(_net.Read(quiet.Caller, 100)));
        Assert.Equal(SocketError.ConnectionReset, FailureOf(_net.Read(unread.Caller, 1)));
        Assert.Equal(SocketError.ConnectionRefused, FailureOf(_net.Call()));
    }

    [Fact]
    public void PowerCut_IsNotHeard_UntilTheMachineIsBackAndGetsBytes()
    {
        var (idle, held) = (_net.Connect().Caller, _net.Connect().Caller);
        var write = _net.Write(held, new byte[MoreThanBuffers]);
        _net.Wait(1);
        _net.Internet.Silence(ServerAddress);
        _net.Server.End();
        var (read, call) = (_net.Read(idle, 1), _net.Call());
        _net.Wait(60);
        Assert.Equal((false, false, false), (read.IsCompleted, write.IsCompleted, call.IsCompleted));

        _net.Internet.Attach(ServerAddress, new VirtualProcess(_net.Loop, "again"));
        Assert.Equal((SocketError.ConnectionRefused, SocketError.ConnectionReset), (FailureOf(call), FailureOf(write)));
        _net.Wait(60);
        Assert.False(read.IsCompleted);
        _net.Finish(_net.Write(idle, Word));
        Assert.Equal(SocketError.ConnectionReset, FailureOf(read));
    }

    [Fact]
    public void ResetConnections_FailsBothEnds_AndLosesBytesUnderWay()
    {
        var (caller, server) = _net.Connect();
        var read = _net.Read(server, 1);
        _net.Finish(_net.Write(caller, Word));
        _net.Internet.ResetConnections(CallerAddress, ServerAddress);
        Assert.Equal((SocketError.ConnectionReset, SocketError.ConnectionReset), (FailureOf(read), FailureOf(_net.Write(caller, Word))));
    }

    [Fact]
    public void Reset_FailsTheOwnReadAndThePeer()
    {
        var (caller, server) = _net.Connect();
        var read = _net.Read(caller, 1);
        caller.Reset();
        Assert.Equal((SocketError.OperationAborted, SocketError.ConnectionReset), (FailureOf(read), FailureOf(_net.Read(server, 1))));
        Assert.Throws<ObjectDisposedException>(() => _net.Finish(_net.Write(caller, Word)));
    }

    [Fact]
    public void EndOfOutput_LeavesTheOtherDirectionOpen()
    {
        var (caller, server) = _net.Connect();
        caller.EndOutput();
        Assert.Empty(_net.Finish(_net.Read(server, 1)));
        _net.Finish(_net.Write(server, Word));
        Assert.Equal(Word, _net.Finish(_net.Read(caller, Word.Length)));
    }

    [Fact]
    public void CancelledReadAndCall_End_AndNoByteIsLost()
    {
        var (caller, server) = _net.Connect();
        using var cancel = new CancellationTokenSource();
        var (read, call) = (_net.Read(caller, 1, cancel), _net.Call(cancel: cancel));
        cancel.Cancel();
        Assert.ThrowsAny<OperationCanceledException>(() => _net.Finish(read));
        Assert.ThrowsAny<OperationCanceledException>(() => _net.Finish(call));
        _net.Finish(_net.Write(server, Word));
        Assert.True(_net.Finish(_net.Start(_net.Caller, () => caller.PeekAsync(new byte[1], CancellationToken.None).AsTask())) > 0);
        Assert.Equal(Word, _net.Finish(_net.Read(caller, Word.Length)));
    }

    [Fact]
    public void Names_LeadToTheirAddressesInTurn()
    {
        _net.Internet.AddName("servers", IPAddress.Parse("198.18.0.9"));
        _net.Internet.AddName("servers", ServerAddress);
        Assert.Equal(Service, _net.Finish(_net.Call(new DnsEndPoint("servers", Service.Port))).RemoteEndPoint);
        Assert.Equal(CallerAddress, ((IPEndPoint)_net.Accept().RemoteEndPoint!).Address);
        Assert.Equal(SocketError.HostNotFound, FailureOf(_net.Call(new DnsEndPoint("unknown", Service.Port))));
    }

    [Fact]
    public void Loopback_IsTheOwnMachine()
    {
        using var own = _net.CallerNetwork.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        Assert.Equal(own.Endpoint, _net.Finish(_net.Call(own.Endpoint)).RemoteEndPoint);
        Assert.Equal(SocketError.ConnectionRefused, FailureOf(_net.Call(new IPEndPoint(CallerAddress, own.Endpoint.Port))));
        Assert.Equal(SocketError.ConnectionRefused, FailureOf(_net.Call(new IPEndPoint(IPAddress.Loopback, Service.Port))));
    }

    [Fact]
    public void Port_IsBoundOnce_AndOnlyAtAnOwnAddress()
    {
        Assert.Equal(SocketError.AddressAlreadyInUse, Assert.Throws<SocketException>(() => _net.ServerNetwork.Listen(Service)).SocketErrorCode);
        Assert.Equal(SocketError.AddressNotAvailable, Assert.Throws<SocketException>(() => _net.CallerNetwork.Listen(Service)).SocketErrorCode);
        _net.Port.Dispose();
        using var reserved = _net.ServerNetwork.Reserve(Service);
        Assert.Equal(SocketError.ConnectionRefused, FailureOf(_net.Call()));
    }

    [Fact]
    public void Stream_BlocksOnALane()
    {
        var (caller, server) = _net.Connect();
        var (bytes, answer) = (Noise(MoreThanBuffers), new byte[Word.Length]);
        var stream = caller.OpenStream(ownsSocket: true);
        Assert.Throws<InvalidOperationException>(() => stream.ReadByte());
        new BlockingLane(_net.Loop, _net.Caller).Post(() =>
        {
            stream.Write(bytes);
            stream.ReadExactly(answer);
        });
        Assert.True(bytes.AsSpan().SequenceEqual(_net.Finish(_net.Read(server, bytes.Length))));
        _net.Finish(_net.Write(server, Word));
        _net.Wait(1);
        Assert.Equal(Word, answer);
    }

    public void Dispose() => _net.Dispose();

    private static byte[] Noise(int count)
    {
        var bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }

    private SocketError FailureOf<T>(Task<T> work) =>
        Assert.IsType<SocketException>(Assert.ThrowsAny<Exception>(() => _net.Finish(work)).GetBaseException()).SocketErrorCode;
}
