using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Grains.Importing;

/// <summary>A stream of nats-server, with the settings that it gets here.</summary>
public sealed record ImportedStream(NatsStream Source, StreamSettings Settings, IReadOnlyList<ImportedConsumer> Consumers)
{
    /// <summary>The name of the other server that had its only replica, and is to get it back; null for none.</summary>
    public string? Home { get; init; }

    /// <summary>The ack floors of the consumers through which sources have read it, by <see cref="CopierKey"/>.</summary>
    public ILookup<string, ulong>? SourceFloors { get; init; }

    /// <summary>Names a source by the stream that has it, and by its filters.</summary>
    public static string CopierKey(string stream, IEnumerable<string> filters) =>
        string.Join(' ', filters.Where(static filter => filter != ">").Order(StringComparer.Ordinal).Prepend(stream));
}

/// <summary>A consumer of such a stream; without progress it begins where its settings say.</summary>
public sealed record ImportedConsumer(ConsumerSettings Settings, ConsumerFile? Progress);
