using System.Buffers;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Peers;

/// <summary>The lines that two servers exchange in turn before their connection begins.</summary>
internal class PeerHandshake(IConnectionTransport transport)
{
    /// <summary>More than a login with a large JWT, or an INFO with many permissions.</summary>
    public const int MaxLineBytes = 256 * 1024;

    /// <summary>Limits the PINGs and PONGs before a login: with compression, a few bytes can expand to millions of them.</summary>
    private const int MaxSkippedLines = 16;

    /// <summary>The connection over which the lines go.</summary>
    public virtual IConnectionTransport Transport => transport;

    /// <summary>Whether the other side has sent a byte.</summary>
    public bool HasHeard { get; private set; }

    public static byte[] ErrorLine(string text) => Encoding.UTF8.GetBytes($"-ERR '{text}'\r\n");

    /// <summary>The text of another server's error, fit for a line of the log.</summary>
    public static string TextOfError(ReadOnlySpan<byte> text) =>
        string.Concat(Encoding.UTF8.GetString(text[..Math.Min(text.Length, 1024)]).Trim('\'').Select(static one => char.IsControl(one) ? ' ' : one));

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

    /// <summary>Reads an INFO, and returns its JSON.</summary>
    /// <exception cref="IOException">Something else has come; the message is that of an error of the other server.</exception>
    public async Task<byte[]> ReadInfoJsonAsync(CancellationToken cancellation) => await ReadAsync(cancellation) switch
    {
        ("INFO", var json) => json,
        ("-ERR", var text) => throw new IOException(TextOfError(text)),
        _ => throw new IOException("what answers is no NATS server"),
    };

    private async Task<byte[]> ReadLineAsync(CancellationToken cancellation)
    {
        var input = Transport.Input;
        while (true)
        {
            var result = await input.ReadAsync(cancellation);
            var buffer = result.Buffer;
            HasHeard |= !buffer.IsEmpty;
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
