using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Grains.Migration;

/// <summary>A stream of nats-server, with the settings that it gets here.</summary>
public sealed record ImportedStream(NatsStream Source, StreamSettings Settings, IReadOnlyList<ImportedConsumer> Consumers)
{
    /// <summary>The name of the other server that had its only replica, and is to get it back; null for none.</summary>
    public string? Home { get; init; }

    /// <summary>The ack floors of the consumers through which sources have read it, by the names of their streams.</summary>
    public ILookup<string, ulong>? SourceFloors { get; init; }
}

/// <summary>A consumer of such a stream; without progress it begins where its settings say.</summary>
public sealed record ImportedConsumer(ConsumerSettings Settings, ConsumerFile? Progress);
