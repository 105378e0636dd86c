using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Listeners;

/// <summary>
/// Reads the header with which a load balancer begins each connection (HAProxy's PROXY protocol, version 1 or 2), and gives the connection the address of the
/// client behind it.
/// </summary>
internal sealed partial class ProxyProtocol(TimeProvider time, ILogger<ProxyProtocol> logger)
{
    private const int MaxLineBytes = 107;
    private const int FixedBytes = 16;
    private const byte LocalCommand = 0x20;
    private const byte ProxyCommand = 0x21;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static ReadOnlySpan<byte> FirstSignature => "PROXY "u8;

    private static ReadOnlySpan<byte> SecondSignature => "\r\n\r\n\0\r\nQUIT\n"u8;

    /// <summary>Parses a header. <paramref name="client"/> is null where the proxy speaks for itself, as in a health check.</summary>
    public static OperationStatus Parse(ReadOnlySpan<byte> bytes, out int length, out IPEndPoint? client)
    {
        (length, client) = (0, null);
        return bytes.StartsWith(FirstSignature) ? ParseLine(bytes[..Math.Min(bytes.Length, MaxLineBytes)], ref length, ref client)
            : bytes.StartsWith(SecondSignature) ? ParseBlock(bytes, ref length, ref client)
            : FirstSignature.StartsWith(bytes) || SecondSignature.StartsWith(bytes) ? OperationStatus.NeedMoreData
            : OperationStatus.InvalidData;
    }

    /// <summary>Middleware before TLS and INFO. A connection without a header is closed.</summary>
    public ConnectionDelegate Before(ConnectionDelegate next) => async connection =>
    {
        if (await TryReadAsync(connection))
        {
            await next(connection);
        }
    };

    private static OperationStatus ParseLine(ReadOnlySpan<byte> bytes, ref int length, ref IPEndPoint? client)
    {
        if (bytes.IndexOf("\r\n"u8) is not (>= 0 and var end))
        {
            return bytes.Length < MaxLineBytes ? OperationStatus.NeedMoreData : OperationStatus.InvalidData;
        }

        length = end + 2;
        var words = Encoding.ASCII.GetString(bytes[..end]).Split(' ');
        if (words is [_, "TCP4" or "TCP6", var host, _, var portText, _] && IPAddress.TryParse(host, out var address)
            && ushort.TryParse(portText, NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            client = new IPEndPoint(address, port);
        }

        return client is not null || words[1] == "UNKNOWN" ? OperationStatus.Done : OperationStatus.InvalidData;
    }

    /// <summary>After the signature come the command, the address family, a length, then both addresses, both ports and extensions.</summary>
    private static OperationStatus ParseBlock(ReadOnlySpan<byte> bytes, ref int length, ref IPEndPoint? client)
    {
        if (bytes.Length < FixedBytes || bytes.Length < (length = FixedBytes + BinaryPrimitives.ReadUInt16BigEndian(bytes[14..])))
        {
            return OperationStatus.NeedMoreData;
        }

        var addressBytes = bytes[12] != ProxyCommand ? 0 : (bytes[13] >> 4) switch { 1 => 4, 2 => 16, _ => 0 };
        if (bytes[12] is not (LocalCommand or ProxyCommand) || (addressBytes > 0 && length < FixedBytes + (2 * addressBytes) + 4))
        {
            return OperationStatus.InvalidData;
        }

        var rest = bytes[FixedBytes..];
        client = addressBytes == 0 ? null : new(new IPAddress(rest[..addressBytes]), BinaryPrimitives.ReadUInt16BigEndian(rest[(2 * addressBytes)..]));
        return OperationStatus.Done;
    }

    private async Task<bool> TryReadAsync(ConnectionContext connection)
    {
        var input = connection.Transport.Input;
        using var over = new CancellationTokenSource(Timeout, time);
        try
        {
            while (true)
            {
                var read = await input.ReadAsync(over.Token);
                var status = Parse(read.Buffer.IsSingleSegment ? read.Buffer.FirstSpan : read.Buffer.ToArray(), out var length, out var client);
                if (status == OperationStatus.Done)
                {
                    input.AdvanceTo(read.Buffer.GetPosition(length));
                    connection.RemoteEndPoint = client ?? connection.RemoteEndPoint;
                    return true;
                }

                if (status == OperationStatus.InvalidData || read.IsCompleted)
                {
                    // A health check that only connects is not worth a warning.
                    LogNoHeader(read.Buffer.IsEmpty ? LogLevel.Debug : LogLevel.Warning, connection.RemoteEndPoint, "it began with something else");
                    return false;
                }

                input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            var isLate = over.IsCancellationRequested;
            LogNoHeader(isLate ? LogLevel.Warning : LogLevel.Debug, connection.RemoteEndPoint, isLate ? "none came in five seconds" : exception.Message);
            return false;
        }
    }

    [LoggerMessage(EventId = 1330, Message = "{Connection} - closed without the header that proxy_protocol asks for: {Reason}")]
    private partial void LogNoHeader(LogLevel level, EndPoint? connection, string reason);
}
