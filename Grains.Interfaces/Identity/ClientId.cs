namespace Bayou.Grains.Interfaces.Identity;

/// <summary>The name a STAN client registers under; unique in the cluster while its session lasts.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ClientId")]
public readonly record struct ClientId([property: Id(0)] string Value)
{
    public override string ToString() => Value;
}

/// <summary>
/// The bytes a STAN client chose to identify one connect, as lower-case hexadecimal digits; empty for clients of protocol 0,
/// which send none.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.ConnId")]
public readonly record struct ConnId([property: Id(0)] string Hex)
{
    public static readonly ConnId None = new(string.Empty);

    public bool IsNone => string.IsNullOrEmpty(Hex);

    public static ConnId FromBytes(ReadOnlySpan<byte> bytes) => bytes.IsEmpty ? None : new(Convert.ToHexStringLower(bytes));

    public override string ToString() => Hex;
}

/// <summary>
/// Distinguishes the successive sessions of one client id. A session's actions carry its epoch, so that a replaced session cannot touch its successor's state.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.SessionEpoch")]
public readonly record struct SessionEpoch([property: Id(0)] ulong Value);
