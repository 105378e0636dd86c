using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading.Channels;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Bayou.Links;
using Bayou.TestKit;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using Xunit;

namespace Bayou.Unit.Links;

/// <summary>One lane that calls one listener, on this machine.</summary>
public sealed class LinkTests : IClassFixture<TestCertificates>, IAsyncDisposable
{
    private static readonly IPEndPoint AnyPort = new(IPAddress.Loopback, 0);

    private readonly Channel<(string Peer, byte[] Frame)> _received = Channel.CreateUnbounded<(string, byte[])>();
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _running = [];
    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
    private readonly Channel<string> _linesOfCaller = Channel.CreateUnbounded<string>();
    private readonly FakeLogger _log;
    private readonly TestCertificates _certificates;
    private LinkListener? _listener;
    private LinkEncryption? _encryption;

    public LinkTests(TestCertificates certificates)
    {
        _certificates = certificates;
        _log = new FakeLogger(line => _lines.Writer.TryWrite(line));
    }

    private IPEndPoint Listening => _listener!.Endpoint!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_running);
        if (_listener is not null)
        {
            await _listener.DisposeAsync();
        }

        _stopping.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Frames_ArriveWholeAndInOrderUnderTheCallersName(bool isEncrypted)
    {
        _encryption = isEncrypted ? EncryptionOf("node") : null;
        Listen(AnyPort);
        var lane = Call(Listening);
        Assert.Equal("connected", await NextEventAsync());
        var random = new Random(1);
        var sent = Enumerable.Range(0, 200).Select(_ => Bytes(random, random.Next(4) == 0 ? random.Next(200_000) : random.Next(100))).ToList();
        sent.ForEach(frame => lane.Send(frame));
        foreach (var frame in sent)
        {
            var (peer, arrived) = await _received.Reader.ReadAsync(Cancellation);
            Assert.Equal("caller", peer);
            Assert.Equal(frame, arrived);
        }
    }

    [Fact]
    public async Task CallerOfAnotherCluster_IsTurnedAwayAndGetsNothingThrough()
    {
        Listen(AnyPort);
        using var socket = await ConnectAsync();
        await socket.SendAsync(new LinkGreeting(PeerLane.Control, "another", "caller").Encode(), Cancellation);
        await using var stream = new NetworkStream(socket);
        Assert.Equal("this is cluster test, not another", await LinkGreeting.ReadAnswerAsync(stream, Cancellation));
        Assert.Equal(0, await socket.ReceiveAsync(new byte[1], Cancellation));
    }

    [Theory]
    [InlineData("INFO {\"server_id\":\"N\"}\r\n")]
    [InlineData("BYLK\u0003\u0000\u0000\u0000")]
    public async Task CallerThatIsNoSilo_IsHungUpOn(string words)
    {
        Listen(AnyPort);
        using var socket = await ConnectAsync();
        await socket.SendAsync(System.Text.Encoding.ASCII.GetBytes(words), Cancellation);
        await AssertHungUpAsync(socket);
    }

    [Fact]
    public async Task FrameLargerThanAllowed_EndsTheConnection()
    {
        Listen(AnyPort);
        using var socket = await ConnectAsync();
        await socket.SendAsync(new LinkGreeting(PeerLane.Bulk, "test", "caller").Encode(), Cancellation);
        Assert.Equal(1, await socket.ReceiveAsync(new byte[1], Cancellation));
        await socket.SendAsync(BitConverter.GetBytes(Options().MaxFrameBytes + 1), Cancellation);
        await AssertHungUpAsync(socket);
        Assert.False(_received.Reader.TryRead(out _));
    }

    [Fact]
    public async Task PeerThatStopped_IsKnownToBeGoneAndFoundAgain()
    {
        Listen(AnyPort);
        var address = Listening;
        var lane = Call(address);
        Assert.Equal("connected", await NextEventAsync());
        await _listener!.DisposeAsync();
        Assert.Equal("refused", await NextEventAsync());
        lane.Send([1]);

        Listen(address);
        while (await NextEventAsync() != "connected")
        {
            // The connection is refused more than once before the listener is back.
        }

        lane.Send([2]);
        Assert.Equal([2], (await _received.Reader.ReadAsync(Cancellation)).Frame);
    }

    [Theory]
    [InlineData("stranger")]
    [InlineData("expired")]
    [InlineData("server")]
    public async Task CallerWithoutAGoodCertificate_IsTurnedAway(string name)
    {
        _encryption = EncryptionOf("node");
        Listen(AnyPort);
        _encryption = EncryptionOf(name);
        var lane = Call(Listening);
        await AssertNotConnectedAsync(lane, _lines, "Connection from peer 127.0.0.1");
    }

    [Theory]
    [InlineData("stranger", "comes from an unknown issuer")]
    [InlineData("client", "is not meant for this end of a connection")]
    public async Task ListenerWithoutAGoodCertificate_IsNotTalkedTo(string name, string reason)
    {
        _encryption = EncryptionOf(name);
        Listen(AnyPort);
        _encryption = EncryptionOf("node");
        var lane = Call(Listening);
        await AssertNotConnectedAsync(lane, _linesOfCaller, reason);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Requests_AreAnsweredOnTheirConnection_UntilItBreaks(bool isEncrypted)
    {
        _encryption = isEncrypted ? EncryptionOf("node") : null;
        Listen(AnyPort);
        var receiver = new Answers();
        var address = Listening;
        var lane = Call(() => address, receiver);
        Assert.Equal("connected", await NextEventAsync());
        for (var size = 1; size <= 1 << 19; size *= 8)
        {
            var request = Bytes(new Random(size), size);
            Assert.True(lane.TryAdd(request.AsSpan(0, size / 2), request.AsSpan(size / 2)));
            lane.Flush();
            Assert.Equal(request, await receiver.Arrived.Reader.ReadAsync(Cancellation));
        }

        await _listener!.DisposeAsync();
        _listener = null;
        await receiver.Broken.Task.WaitAsync(Cancellation);
        Assert.False(lane.TryAdd([1], content: default));
    }

    [Fact]
    public async Task CallerInTheClear_GetsNoGreetingWhereLinksAreEncrypted()
    {
        _encryption = EncryptionOf("node");
        Listen(AnyPort);
        using var socket = await ConnectAsync();
        await socket.SendAsync(new LinkGreeting(PeerLane.Control, "test", "caller").Encode(), Cancellation);
        await AssertHungUpAsync(socket);
    }

    [Fact]
    public async Task LaneThatFails_TriesAgainAndConnects()
    {
        Listen(AnyPort);
        var attempts = 0;
        var lane = Call(() => ++attempts == 1 ? throw new InvalidOperationException("broken") : Listening);
        Assert.Equal("connected", await NextEventAsync());
        lane.Send([1]);
        Assert.Equal([1], (await _received.Reader.ReadAsync(Cancellation)).Frame);
    }

    [Fact]
    public async Task FrameThatCannotBeHandled_IsLogged_AndTheLinkReconnects()
    {
        Listen(AnyPort, static frame => _ = frame[0] != 0 ? frame : throw new InvalidOperationException("broken"));
        var lane = Call(Listening);
        Assert.Equal("connected", await NextEventAsync());
        lane.Send([0]);
        Assert.Equal("connected", await NextEventAsync());
        lane.Send([1]);
        Assert.Equal([1], (await _received.Reader.ReadAsync(Cancellation)).Frame);
        var line = Assert.Single(_log.Collector.GetSnapshot());
        Assert.Equal((2306, LogLevel.Error), (line.Id.Id, line.Level));
    }

    [Fact]
    public async Task BufferThatGrewInABusyMoment_IsNotKept()
    {
        var frames = new OutboundFrames(maxBytes: 16 << 20);
        var sizes = new List<int>();
        foreach (var length in (int[])[4 << 20, 1, 1, 1])
        {
            Assert.True(frames.TryAdd(new byte[length]));
            frames.Flush();
            Assert.True(MemoryMarshal.TryGetArray(await frames.TakeAsync(Cancellation), out var taken));
            sizes.Add(taken.Array!.Length);
        }

        Assert.All(sizes[1..], static size => Assert.InRange(size, 1, 1 << 20));
    }

    [Fact]
    public async Task FramesBeyondTheLimit_AreDroppedWhole()
    {
        var frames = new OutboundFrames(maxBytes: 100);
        Assert.True(frames.TryAdd(new byte[60]));
        Assert.False(frames.TryAdd(new byte[60]));
        Assert.True(frames.TryAdd(new byte[20]));
        frames.Flush();
        Assert.Equal(60 + 20 + (2 * sizeof(uint)), (await frames.TakeAsync(Cancellation)).Length);

        // A frame larger than the whole queue must get through, too.
        Assert.True(frames.TryAdd(new byte[500]));
        Assert.False(frames.TryAdd([1]));
        frames.Clear();
        Assert.True(frames.TryAdd([1]));
        frames.Flush();
        Assert.Equal([1, 0, 0, 0, 1], (await frames.TakeAsync(Cancellation)).ToArray());
    }

    [Fact]
    public void PortThatIsTaken_IsNamed()
    {
        Listen(AnyPort);
        var taken = Listening;
        var exception =
            Assert.Throws<IOException>(
                () => new LinkListener(Options() with { Listen = taken }, (_, _) => { }, (_, _) => { }, TimeProvider.System, NullLogger.Instance));
        Assert.Contains($"{taken}", exception.Message, StringComparison.Ordinal);
    }

    private LinkEncryption EncryptionOf(string name)
    {
        var handshake = new TlsHandshake(new TlsOptions
        {
            CertificateFile = _certificates.CertificateFile(name),
            KeyFile = _certificates.KeyFile(name),
            CaFile = _certificates.CaFile,
            VerifyClients = true,
        });
        return new LinkEncryption(handshake.Accept, () => handshake.Call(host: null));
    }

    private async Task AssertNotConnectedAsync(LinkLane lane, Channel<string> log, string line)
    {
        lane.Send([1]);
        Assert.Contains(line, await log.Reader.ReadAsync(Cancellation), StringComparison.Ordinal);
        Assert.False(_events.Reader.TryRead(out _));
        Assert.False(_received.Reader.TryRead(out _));
    }

    private LinkOptions Options() => new()
    {
        Encryption = _encryption,
        ClusterId = "test",
        Name = "caller",
        Listen = AnyPort,
        MaxFrameBytes = 1 << 20,
        ConnectTimeout = TimeSpan.FromSeconds(30),
        GreetingTimeout = TimeSpan.FromSeconds(30),
        MaxPause = TimeSpan.FromMilliseconds(40),
    };

    private static byte[] Bytes(Random random, int length)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }

    private static async Task AssertHungUpAsync(Socket socket)
    {
        try
        {
            Assert.Equal(0, await socket.ReceiveAsync(new byte[1], Cancellation));
        }
        catch (SocketException exception)
        {
            // Unread data at the other side turn the end into a reset.
            Assert.Equal(SocketError.ConnectionReset, exception.SocketErrorCode);
        }
    }

    private void Listen(IPEndPoint address, Action<byte[]>? handle = null)
    {
        _listener = new LinkListener(Options() with { Listen = address }, OnFrame, OnRequest, TimeProvider.System, _log);
        _listener.Start();

        void OnFrame(string peer, ReadOnlyMemory<byte> frame)
        {
            handle?.Invoke(frame.ToArray());
            _received.Writer.TryWrite((peer, frame.ToArray()));
        }
    }

    /// <summary>Answers with the request itself.</summary>
    private static void OnRequest(OutboundFrames answers, ReadOnlyMemory<byte> frame)
    {
        Assert.True(answers.TryAdd(frame.Span));
        answers.Flush();
    }

    private LinkLane Call(EndPoint address) => Call(() => address);

    private LinkLane Call(Func<EndPoint> address, IAnswerReceiver? receiver = null)
    {
        var lane = new LinkLane(
            "listener",
            receiver is null ? PeerLane.Control : PeerLane.Requests,
            Options(),
            () => new LinkAddress(address()),
            TimeProvider.System,
            _ => _events.Writer.TryWrite("refused"),
            _ => _events.Writer.TryWrite("connected"),
            new FakeLogger(line => _linesOfCaller.Writer.TryWrite(line)),
            receiver);
        _running.Add(lane.RunAsync(_stopping.Token));
        return lane;
    }

    private async Task<Socket> ConnectAsync()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(Listening, Cancellation);
        return socket;
    }

    private async Task<string> NextEventAsync() => await _events.Reader.ReadAsync(Cancellation);

    private sealed class Answers : IAnswerReceiver
    {
        public Channel<byte[]> Arrived { get; } = Channel.CreateUnbounded<byte[]>();

        public TaskCompletionSource Broken { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnAnswer(ReadOnlyMemory<byte> frame) => Arrived.Writer.TryWrite(frame.ToArray());

        public void OnBroken() => Broken.TrySetResult();
    }
}
