using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Bayou.Records;
using NATS.NKeys;

namespace Bayou.Gateway.Settings;

/// <summary>Identity of this server, for as long as the process lives.</summary>
public sealed class ServerIdentity
{
    private const string Base32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

    /// <summary>A new identity.</summary>
    /// <param name="name">The configured name; the id where there is none.</param>
    /// <param name="start">When the server started.</param>
    /// <param name="key">The server's signing key; null if the server signs nothing, since creating a key adds tens of milliseconds to startup.</param>
    public ServerIdentity(string? name, Moment start, KeyPair? key = null)
    {
        Key = key;
        Id = key?.GetPublicKey() ?? NewPublicKey(PrefixByte.Server);
        Name = string.IsNullOrEmpty(name) ? Id : name;
        Start = start;
    }

    /// <summary>The nats-server version whose behaviour clients may expect.</summary>
    public const string NatsVersion = "2.14.5";

    /// <summary>The level of that version's JetStream API. Clients use everything up to the level that they are told.</summary>
    public const int ApiLevel = 4;

    /// <summary>56 letters and digits that begin with N, in the form of a NATS server's public key.</summary>
    public string Id { get; }

    /// <summary>Private half of <see cref="Id"/>; null if the server signs nothing, and its id is just random.</summary>
    internal KeyPair? Key { get; }

    /// <summary>The name shown to people.</summary>
    public string Name { get; }

    /// <summary>When the server started.</summary>
    public Moment Start { get; }

    /// <summary>This server's own version.</summary>
    public static string BayouVersion { get; } =
        typeof(ServerIdentity).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    /// <summary>The .NET runtime, reported where a NATS server reports its Go version.</summary>
    public static string Runtime { get; } = RuntimeInformation.FrameworkDescription;

    /// <summary>Whether another server's <see cref="BayouVersion"/> is of a release that does not know format level 5.</summary>
    public static bool IsBeforeLevel5(string? version) => Version.TryParse(version?.Split('-')[0], out var parsed) && parsed < new Version(0, 5);

    /// <summary>A random unique name, for inboxes, event ids and a cluster without a configured name.</summary>
    internal static string NewName() => Chance.SecretText("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz", 22);

    /// <summary>
    /// A random public key without a private half: a prefix byte, 32 bytes and a CRC-16 of both, in base 32. Receivers check only its format, and that it is
    /// the same as before.
    /// </summary>
    internal static string NewPublicKey(PrefixByte kind)
    {
        Span<byte> raw = stackalloc byte[35];
        raw[0] = (byte)kind;
        Chance.FillSecret(raw.Slice(1, 32));
        var checksum = Crc16(raw[..33]);
        raw[33] = (byte)checksum;
        raw[34] = (byte)(checksum >> 8);
        return ToBase32(raw);
    }

    /// <summary>A random key with its private half.</summary>
    internal static KeyPair NewKey(PrefixByte kind)
    {
        using var secrets = new Secrets();
        return KeyPair.CreatePair(kind, secrets);
    }

    private static ushort Crc16(ReadOnlySpan<byte> bytes)
    {
        const int Polynomial = 0x1021;
        var checksum = 0;
        foreach (var value in bytes)
        {
            checksum ^= value << 8;
            for (var bit = 0; bit < 8; bit++)
            {
                checksum = (checksum & 0x8000) != 0 ? (checksum << 1) ^ Polynomial : checksum << 1;
            }
        }

        return (ushort)checksum;
    }

    private static string ToBase32(ReadOnlySpan<byte> bytes)
    {
        Span<char> text = stackalloc char[bytes.Length * 8 / 5];
        for (var i = 0; i < text.Length; i++)
        {
            var bit = i * 5;
            var window = (bytes[bit / 8] << 8) | (bit / 8 + 1 < bytes.Length ? bytes[(bit / 8) + 1] : 0);
            text[i] = Base32[(window >> (11 - (bit % 8))) & 31];
        }

        return string.Create(CultureInfo.InvariantCulture, $"{text}");
    }

#pragma warning disable RS0030 // The library takes its chance only in this form.
    private sealed class Secrets : RandomNumberGenerator
    {
        public override void GetBytes(byte[] data) => Chance.FillSecret(data);
    }
#pragma warning restore RS0030
}
