using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Grains.Migration;

/// <summary>A stream of nats-server, with the settings that it gets here.</summary>
public sealed record ImportedStream(NatsStream Source, StreamSettings Settings, IReadOnlyList<ImportedConsumer> Consumers);

/// <summary>A consumer of such a stream; without progress it begins where its settings say.</summary>
public sealed record ImportedConsumer(ConsumerSettings Settings, ConsumerFile? Progress);
