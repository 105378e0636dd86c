using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Clients;

/// <summary>Parses what clients send.</summary>
internal sealed class ClientOperationParser<THandler>(GatewayOptions options, THandler handler) : IClientOperationParser
    where THandler : struct, IClientCommandHandler
{
    /// <summary>Holds only two limits, each written atomically, so a message is checked against the old limits or the new ones.</summary>
    private ClientParser<THandler> _parser = new(options.MaxControlLineBytes, options.MaxPayloadBytes);
    private THandler _handler = handler;

    public ParseStatus Parse(ReadOnlySpan<byte> input, out int consumed, out int needed, out ProtocolError error) =>
        _parser.Parse(input, ref _handler, out consumed, out needed, out error);

    public void Limit(int maxControlLineBytes, int maxPayloadBytes) => _parser = new(maxControlLineBytes, maxPayloadBytes);
}

/// <summary>A parser of what clients send, whose limits can be changed while it is used.</summary>
internal interface IClientOperationParser : IOperationParser
{
    /// <summary>Sets new limits, which apply from one of the next operations on. Any thread.</summary>
    void Limit(int maxControlLineBytes, int maxPayloadBytes);
}
