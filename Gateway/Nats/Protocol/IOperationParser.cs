namespace Bayou.Gateway.Protocol;

/// <summary>A parser with its handler. The choice between handlers costs one virtual call for each read and none for a message.</summary>
internal interface IOperationParser
{
    /// <inheritdoc cref="ClientParser{THandler}.Parse"/>
    ParseStatus Parse(ReadOnlySpan<byte> input, out int consumed, out int needed, out ProtocolError error);
}

/// <summary>How far a parser came.</summary>
public enum ParseStatus
{
    /// <summary>The input is used up.</summary>
    Complete,

    /// <summary>The input ends within an operation; what is left must be offered again with more behind it.</summary>
    NeedMoreData,

    /// <summary>The input violates the protocol; nothing after it can be parsed.</summary>
    ProtocolError,
}
