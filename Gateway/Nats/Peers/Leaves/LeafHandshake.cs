using System.Buffers;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The lines that two servers exchange in turn before their leaf connection begins, and the change to compression among them.</summary>
internal sealed class LeafHandshake(IConnectionTransport transport, TimeProvider time) : IAsyncDisposable
{
    /// <summary>More than a login with a large JWT, or an INFO with many permissions.</summary>
    public const int MaxLineBytes = 256 * 1024;

    /// <summary>Beginnings of nats-server's errors that make the other side wait before it dials again.</summary>
    public const string LoopError = "Loop detected";

    /// <inheritdoc cref="LoopError"/>
    public const string SameClusterError = "remote leafnode has same cluster name";

    /// <inheritdoc cref="LoopError"/>
    public const string VersionError = "connection rejected since minimum version required is";

    /// <summary>Advice for this server's log. nats-server has no such error, so the other side is not told.</summary>
    public const string ExtensionRefusal = "JetStream cannot be extended over a shared system account: give each side a domain of its own, as in "
        + "jetstream { domain: shop }, and reach the other by $JS.<domain>.API; or remove the remote of the system account";

    /// <summary>Compressed, a few bytes of a stranger can stand for millions of lines that need no answer.</summary>
    private const int MaxSkippedLines = 16;

    /// <summary>The connection, with its compression once that has begun.</summary>
    public IConnectionTransport Transport => Compressor ?? transport;

    public S2Transport? Compressor { get; private set; }

    public static byte[] ErrorLine(string text) => Encoding.UTF8.GetBytes($"-ERR '{text}'\r\n");

    /// <summary>A choice of compression under nats-server's name.</summary>
    public static string NameOf(LeafCompression compression) => compression switch
    {
        LeafCompression.Off => "off",
        LeafCompression.Accept => "accept",
        LeafCompression.Auto => "s2_auto",
        LeafCompression.Uncompressed => "s2_uncompressed",
        _ => "s2_fast",
    };

    /// <summary>Whether two servers with these choices use the format of S2. Both come to the same result.</summary>
    public static bool AgreeToCompress(LeafCompression own, string? other) =>
        own != LeafCompression.Off && (other == "accept" ? own != LeafCompression.Accept : other?.StartsWith("s2_", StringComparison.Ordinal) is true);

    /// <summary>Reads and writes the format of S2 from here on.</summary>
    public void Compress(LeafCompression compression, int maxBlockBytes) =>
        Compressor = new S2Transport(transport, time, maxBlockBytes) { Compresses = compression != LeafCompression.Uncompressed };

    public ValueTask SendAsync(byte[] line) => Transport.WriteAsync(line);

    /// <summary>Reads the next operation but PING and PONG: its verb in upper case, and the rest of its line.</summary>
    /// <exception cref="IOException">The connection has ended, the line is too long, or too many others come first.</exception>
    public async Task<(string Verb, byte[] Arguments)> ReadAsync(CancellationToken cancellation)
    {
        for (var skipped = 0; skipped <= MaxSkippedLines; skipped++)
        {
            var line = await ReadLineAsync(cancellation);
            var end = line.AsSpan().IndexOfAny(" \t\r{"u8) is >= 0 and var blank ? blank : line.Length;
            var verb = Encoding.UTF8.GetString(line, 0, end).ToUpperInvariant();
            if (verb == "PING")
            {
                await SendAsync(ServerWriter.Pong.ToArray()).AsTask().WaitAsync(cancellation);
            }
            else if (verb is not ("PONG" or "+OK"))
            {
                return (verb, line.AsSpan(end).Trim(" \t\r"u8).ToArray());
            }
        }

        throw new IOException("the other side does not go on with the handshake");
    }

    /// <summary>Reads an INFO.</summary>
    /// <exception cref="IOException">Something else has come; the message is that of an error of the other server.</exception>
    public async Task<LeafInfo> ReadInfoAsync(CancellationToken cancellation) => await ReadAsync(cancellation) switch
    {
        ("INFO", var json) => LeafInfo.Read(json),
        ("-ERR", var text) => throw new IOException(TextOfError(text)),
        _ => throw new IOException("what answers is no NATS server"),
    };

    /// <summary>The text of another server's error, fit for a line of the log.</summary>
    public static string TextOfError(ReadOnlySpan<byte> text) =>
        string.Concat(Encoding.UTF8.GetString(text[..Math.Min(text.Length, 1024)]).Trim('\'').Select(static one => char.IsControl(one) ? ' ' : one));

    public ValueTask DisposeAsync() => Compressor?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<byte[]> ReadLineAsync(CancellationToken cancellation)
    {
        var input = Transport.Input;
        while (true)
        {
            var result = await input.ReadAsync(cancellation);
            var buffer = result.Buffer;
            if (buffer.PositionOf((byte)'\n') is { } end)
            {
                var line = buffer.Slice(0, end).ToArray();
                input.AdvanceTo(buffer.GetPosition(1, end));
                return line;
            }

            var isTooLong = buffer.Length > MaxLineBytes;
            input.AdvanceTo(buffer.Start, buffer.End);
            if (result.IsCompleted || isTooLong)
            {
                throw new IOException(isTooLong ? "a line of the other side is too long" : "the other side closed the connection");
            }
        }
    }
}
