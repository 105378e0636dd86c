using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>The part of a TLS ClientHello that says which kinds of certificates the client can verify (RFC 8446, section 4.1.2).</summary>
internal sealed record ClientHello(bool TakesRsa, bool TakesEcdsa)
{
    private const string EcdsaKey = "1.2.840.10045.2.1";
    private const byte HandshakeRecord = 0x16;
    private const int HeaderLength = 5;
    private const int MaxLength = 1 << 14;

    /// <summary>Bytes of the fields before the lists: type, length, version and random number.</summary>
    private const int FixedLength = 38;

    private const int SignatureAlgorithms = 13;

    /// <summary>Stands for a message that cannot be read. The handshake will fail.</summary>
    private static readonly ClientHello Unreadable = new(TakesRsa: true, TakesEcdsa: true);

    /// <summary>Waits for the message, and leaves it in the pipe.</summary>
    public static async ValueTask<ClientHello> PeekAsync(PipeReader input, CancellationToken cancellation)
    {
        while (true)
        {
            var result = await input.ReadAsync(cancellation);
            var isThere = TryRead(result.Buffer, out var hello) || result.IsCompleted;
            input.AdvanceTo(result.Buffer.Start, isThere ? result.Buffer.Start : result.Buffer.End);
            if (isThere)
            {
                return hello;
            }
        }
    }

    /// <summary>Reads the message; false while it is incomplete.</summary>
    public static bool TryRead(in ReadOnlySequence<byte> input, out ClientHello hello)
    {
        hello = Unreadable;
        if (input.Length < HeaderLength)
        {
            return false;
        }

        Span<byte> header = stackalloc byte[HeaderLength];
        input.Slice(0, HeaderLength).CopyTo(header);
        var length = BinaryPrimitives.ReadUInt16BigEndian(header[3..]);
        if (header[0] != HandshakeRecord || length is < FixedLength or > MaxLength)
        {
            return true;
        }

        if (input.Length < HeaderLength + length)
        {
            return false;
        }

        hello = Read(input.Slice(HeaderLength, length).ToArray());
        return true;
    }

    /// <summary>Whether the client can verify signatures made with this certificate's key.</summary>
    public bool Takes(X509Certificate2 certificate) => certificate.GetKeyAlgorithm() == EcdsaKey ? TakesEcdsa : TakesRsa;

    private static ClientHello Read(ReadOnlySpan<byte> message)
    {
        var fields = new Fields(message[FixedLength..]);
        fields.Take(sizeOfLength: 1);
        var suites = fields.Take(sizeOfLength: 2);
        fields.Take(sizeOfLength: 1);
        var extensions = new Fields(fields.Take(sizeOfLength: 2));
        ReadOnlySpan<byte> schemes = [];
        while (!extensions.IsEmpty)
        {
            var type = extensions.TakeNumber(size: 2);
            var content = new Fields(extensions.Take(sizeOfLength: 2));
            if (type == SignatureAlgorithms)
            {
                schemes = content.Take(sizeOfLength: 2);
            }
        }

        return new ClientHello(
            HasSuiteFor(suites, "_RSA_WITH_") && HasSchemeFor(schemes, static scheme => scheme is >= 0x0804 and <= 0x0806 || (byte)scheme == 1),
            HasSuiteFor(suites, "_ECDSA_WITH_") && HasSchemeFor(schemes, static scheme => (byte)scheme == 3));
    }

    /// <summary>Whether any suite works with this kind of key. TLS 1.3 suites work with any key; older suites have the key type in their names.</summary>
    private static bool HasSuiteFor(ReadOnlySpan<byte> suites, string key)
    {
        for (var i = 0; i + 1 < suites.Length; i += 2)
        {
            var suite = BinaryPrimitives.ReadUInt16BigEndian(suites[i..]);
            if (suite >> 8 == 0x13 || ((TlsCipherSuite)suite).ToString().Contains(key, StringComparison.Ordinal))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether any signature scheme fits the key. An old client that lists no schemes is judged by its suites alone.</summary>
    private static bool HasSchemeFor(ReadOnlySpan<byte> schemes, Predicate<ushort> isForKey)
    {
        for (var i = 0; i + 1 < schemes.Length; i += 2)
        {
            if (isForKey(BinaryPrimitives.ReadUInt16BigEndian(schemes[i..])))
            {
                return true;
            }
        }

        return schemes.IsEmpty;
    }

    /// <summary>Reads numbers and length-prefixed lists. A field that runs past the end of the data is truncated.</summary>
    private ref struct Fields(ReadOnlySpan<byte> rest)
    {
        private ReadOnlySpan<byte> _rest = rest;

        public readonly bool IsEmpty => _rest.IsEmpty;

        public int TakeNumber(int size)
        {
            var number = 0;
            foreach (var digit in TakeBytes(size))
            {
                number = (number << 8) | digit;
            }

            return number;
        }

        public ReadOnlySpan<byte> Take(int sizeOfLength) => TakeBytes(TakeNumber(sizeOfLength));

        private ReadOnlySpan<byte> TakeBytes(int count)
        {
            var taken = _rest[..Math.Min(count, _rest.Length)];
            _rest = _rest[taken.Length..];
            return taken;
        }
    }
}
