using Bayou.Load.Logs;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;

namespace Bayou.Load.KeyValue;

/// <summary>Receives the changes of a bucket; a watcher does not acknowledge them.</summary>
public sealed class KeyValueWatchPort(NatsConnection connection) : ISubscribePort
{
    public NatsConnection Connection => connection;

    public bool TryAccept(in Message message, OutputBuffer acks, out ReadOnlySpan<byte> payload)
    {
        payload = message.Payload;
        return true;
    }

    public void Close() => connection.RoundTrip();
}
