using System.Buffers;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Clients;

/// <summary>Takes the whole frames at the start of some bytes, and returns their length.</summary>
public delegate int FrameParser(ReadOnlySpan<byte> bytes);

/// <summary>One connection of a client of any protocol. Sending never waits, and what is sent in one go leaves together.</summary>
public sealed class Wire
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(6);

    private readonly World _world;
    private ClientStream _stream;

    /// <summary>Bytes that came before the handshake of TLS, and that the parser has not got yet.</summary>
    private ReadOnlyMemory<byte> _greeting;

    private ArrayBufferWriter<byte> _waiting = new();
    private ArrayBufferWriter<byte> _leaving = new();
    private Task _writing = Task.CompletedTask;
    private WebSocketFrames? _frames;

    private Wire(World world, ClientStream stream) => (_world, _stream) = (world, stream);

    public bool IsOpen { get; private set; } = true;

    /// <summary>Connects to a port, with TLS if the world encrypts it; null if that is refused or takes too long.</summary>
    public static async Task<Wire?> OpenAsync(World world, Server server, Port port)
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout, world.Time);
        Wire? wire = null;
        try
        {
            wire = new Wire(world, await world.Stage.ConnectAsync(server.Machine, port, timeout.Token));
            if (world.Tls is { } tls && tls.Encrypts(port))
            {
                await wire.EncryptAsync(tls, server, port);
            }

            return wire;
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            wire?.Reset();
            return null;
        }
    }

    /// <summary>Connects to the port for WebSocket and sends the handshake. Nothing may be sent until the server has spoken.</summary>
    public static async Task<Wire?> OpenWebSocketAsync(World world, Server server, WebSocketFrames frames, string headers)
    {
        var wire = await OpenAsync(world, server, Port.WebSocket);
        wire?._frames = frames;
        wire?.Send(WebSocketFrames.Handshake(server.AddressOf(Port.WebSocket), headers));
        return wire;
    }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        if (!IsOpen)
        {
            return;
        }

        _waiting.Write(bytes);
        if (_writing.IsCompleted)
        {
            _writing = WriteAsync();
        }
    }

    /// <summary>Hands all that arrives to a parser; completes when the connection or the world has ended.</summary>
    public async Task ReadAsync(FrameParser parse)
    {
        await using var ending = _world.Ended.Register(Reset);
        var (buffer, filled) = (new byte[4096], 0);
        while (IsOpen && await ReadSomeAsync(buffer.AsMemory(filled)) is > 0 and var count)
        {
            filled += count;
            var taken = _frames?.Unwrap(buffer.AsSpan(0, filled), parse) ?? parse(buffer.AsSpan(0, filled));
            buffer.AsSpan(taken, filled - taken).CopyTo(buffer);
            filled -= taken;
            if (filled == buffer.Length)
            {
                Array.Resize(ref buffer, 2 * filled);
            }
        }

        Reset();
    }

    /// <summary>Writes what waits, and closes in good order.</summary>
    public async Task CloseAsync()
    {
        await _writing;
        if (IsOpen)
        {
            IsOpen = false;
            await _stream.Bytes.DisposeAsync();
        }
    }

    /// <summary>Ends the connection as a crash of the client would.</summary>
    public void Reset()
    {
        if (IsOpen)
        {
            IsOpen = false;
            _stream.Reset();
        }
    }

    private static bool IsBroken(Exception exception) => exception is IOException or ObjectDisposedException or OperationCanceledException;

    /// <summary>Makes the handshake of TLS. The client port sends its INFO before that, in the clear.</summary>
    private async Task EncryptAsync(Tls tls, Server server, Port port)
    {
        using var timeout = new CancellationTokenSource(HandshakeTimeout, _world.Time);
        var greeting = new ArrayBufferWriter<byte>();
        while (port == Port.Clients && !greeting.WrittenSpan.EndsWith("\r\n"u8))
        {
            var count = await _stream.Bytes.ReadAtLeastAsync(greeting.GetMemory(), minimumBytes: 1, throwOnEndOfStream: true, timeout.Token);
            greeting.Advance(count);
        }

        _stream = await tls.Certificates.HandshakeAsync(_stream, server.Machine, timeout.Token);
        _greeting = greeting.WrittenMemory;
        _world.Ledger.Count($"handshakes of TLS: {port}");
    }

    private async ValueTask<int> ReadSomeAsync(Memory<byte> buffer)
    {
        if (Math.Min(_greeting.Length, buffer.Length) is > 0 and var count)
        {
            _greeting[..count].CopyTo(buffer);
            _greeting = _greeting[count..];
            return count;
        }

        try
        {
            return await _stream.Bytes.ReadAsync(buffer);
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            return 0;
        }
    }

    private async Task WriteAsync()
    {
        await Task.Yield();
        try
        {
            while (IsOpen && _waiting.WrittenCount > 0)
            {
                (_waiting, _leaving) = (_leaving, _waiting);
                await _stream.Bytes.WriteAsync(_frames?.Wrap(_leaving.WrittenMemory) ?? _leaving.WrittenMemory);
                _leaving.ResetWrittenCount();
            }
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            Reset();
        }
    }
}
