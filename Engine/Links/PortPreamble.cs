using System.Security.Cryptography;

namespace Bayou.Links;

/// <summary>
/// First bytes of a connection to the route port that is not a route, and of one to a dedicated port where the cluster has a login. The connection then goes
/// on with TLS if the cluster has it.
/// <code>
///   'B' 'Y' 'P'   u8 use   ticket, 16 bytes
/// </code>
/// No route begins with a B: it begins with CONNECT, INFO or a TLS record.
/// </summary>
public static class PortPreamble
{
    public const int Length = 20;

    /// <summary>The first byte.</summary>
    public const byte Mark = (byte)'B';

    public static byte[] Encode(PortUse use, Guid ticket) => [.. "BYP"u8, (byte)use, .. ticket.ToByteArray()];

    /// <summary>Whether the first bytes of a connection, however few, are those of a preamble.</summary>
    public static bool Begins(ReadOnlySpan<byte> first) => first.StartsWith("BYP"u8) || "BYP"u8.StartsWith(first);

    /// <summary>The kind of a call that has the right ticket; null for any other.</summary>
    public static PortUse? Read(ReadOnlySpan<byte> bytes, Guid ticket) =>
        (PortUse)bytes[3] is var use && Enum.IsDefined(use) && CryptographicOperations.FixedTimeEquals(bytes, Encode(use, ticket)) ? use : null;
}

/// <summary>Kinds of calls between servers besides routes. The numbers are on the wire.</summary>
public enum PortUse
{
    /// <summary>Replicas, and requests of gateways to them.</summary>
    Link = 0,

    /// <summary>Orleans, between silos.</summary>
    Silo = 1,

    /// <summary>Orleans, from a gateway to a silo.</summary>
    Gateway = 2,
}
