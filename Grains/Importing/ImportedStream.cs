using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Grains.Importing;

/// <summary>A stream of nats-server, with the settings that it gets here.</summary>
public sealed record ImportedStream(NatsStream Source, StreamSettings Settings, IReadOnlyList<ImportedConsumer> Consumers)
{
    /// <summary>The name of the other server that had its only replica, and is to get it back; null for none.</summary>
    public string? Home { get; init; }

    /// <summary>The identity under which sources of nats-server have noted it; null if that is not known.</summary>
    public string? Identity { get; init; }

    /// <summary>Whether an origin that is not imported with it may be in another region.</summary>
    public bool MayHaveOriginsElsewhere { get; init; }

    /// <summary>The progress of the consumers that nats-server has made for its mirrors and sources, by <see cref="CopierKey"/>; null without a file.</summary>
    public ILookup<string, ConsumerFile?>? Copiers { get; init; }

    /// <summary>Names a mirror or source by the stream that has it, and by its filters.</summary>
    public static string CopierKey(string stream, IEnumerable<string> filters) =>
        string.Join(' ', filters.Where(static filter => filter != ">").Order(StringComparer.Ordinal).Prepend(stream));
}

/// <summary>A consumer of such a stream; without progress it begins where its settings say.</summary>
public sealed record ImportedConsumer(ConsumerSettings Settings, ConsumerFile? Progress);
