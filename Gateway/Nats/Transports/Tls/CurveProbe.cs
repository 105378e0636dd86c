using System.Buffers.Binary;
using System.Net.Security;
using System.Security.Authentication;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>
/// Finds out which curves the server accepts. .NET has no setting for curves: the system's TLS library takes them from its own configuration, for the whole
/// process. Changing them would mean rewriting the machine's policy, so the server only checks them against the operator's list: for each curve it starts a
/// handshake with itself, and sees whether that is refused.
/// </summary>
public static class CurveProbe
{
    private const byte HandshakeRecord = 0x16;

    /// <summary>Curves that the server accepts although <see cref="TlsOptions.Curves"/> does not list them.</summary>
    public static IReadOnlyList<TlsCurve> FindOthers(TlsHandshake handshake, IReadOnlyList<TlsCurve> wanted) =>
        [.. Enum.GetValues<TlsCurve>().Except(wanted).Where(curve => Takes(handshake, (ushort)curve))];

    internal static bool Takes(TlsHandshake handshake, ushort curve)
    {
        using var client = new Client(Hello(curve));
        using var server = new SslStream(client);
        try
        {
            server.AuthenticateAsServer(handshake.Accept());
        }
        catch (Exception exception) when (exception is AuthenticationException or IOException)
        {
            // The handshake always fails, because the probe sends nothing after its hello.
        }

        return client.Answer == HandshakeRecord;
    }

    /// <summary>
    /// Builds a TLS 1.3 or 1.2 ClientHello that offers one curve. It has no key share, so a server that accepts the curve asks for one.
    /// </summary>
    private static byte[] Hello(ushort curve)
    {
        byte[] extensions =
        [
            0, 43, 0, 5, 4, 3, 4, 3, 3, // versions
            0, 10, 0, 4, 0, 2, (byte)(curve >> 8), (byte)curve,
            0, 11, 0, 2, 1, 0, // points are not compressed
            0, 13, 0, 16, 0, 14, 4, 3, 5, 3, 6, 3, 8, 4, 8, 5, 8, 6, 4, 1, // signatures
            0, 51, 0, 2, 0, 0, // keys
        ];
        byte[] suites = [0x13, 1, 0x13, 2, 0x13, 3, 0xC0, 0x2B, 0xC0, 0x2C, 0xC0, 0x2F, 0xC0, 0x30];
        byte[] content =
            [3, 3, .. new byte[32], 0, .. Length(suites), .. suites, 1, 0, .. Length(extensions), .. extensions];
        byte[] message = [1, 0, .. Length(content), .. content];
        return [HandshakeRecord, 3, 1, .. Length(message), .. message];
    }

    private static byte[] Length(byte[] content)
    {
        var length = new byte[2];
        BinaryPrimitives.WriteUInt16BigEndian(length, (ushort)content.Length);
        return length;
    }

    /// <summary>A fake client that sends its hello, records the first byte of the answer, and hangs up.</summary>
    private sealed class Client(byte[] hello) : MemoryStream(hello)
    {
        public byte? Answer { get; private set; }

        public override void Write(byte[] buffer, int offset, int count) => Answer ??= count > 0 ? buffer[offset] : null;
    }
}
