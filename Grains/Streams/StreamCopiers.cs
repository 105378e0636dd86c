using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Streams;

/// <summary>Tracks which streams mirror or source which others, according to the metadata. On the metadata's worker, except for <see cref="Of"/>.</summary>
internal sealed class StreamCopiers
{
    private StreamSettings[] _copying = [];

    /// <summary>Made once for each change, since thousands of origins may ask after it. Most clusters have no origin that asks.</summary>
    private volatile Lazy<ILookup<string, StreamCopier>> _byOrigin = new(static () => ListByOrigin([]));

    public static bool Copies(StreamSettings? stream) => stream is { Mirror: not null } or { Sources.Length: > 0 };

    /// <summary>Updates the list of copying streams from the settings of all; false if nothing changed.</summary>
    public bool Follow(IEnumerable<StreamSettings?> streams)
    {
        var copying = streams.OfType<StreamSettings>().Where(Copies).ToArray();
        if (copying.SequenceEqual(_copying))
        {
            return false;
        }

        _copying = copying;
        _byOrigin = new(() => ListByOrigin(copying));
        return true;
    }

    /// <summary>The streams that mirror or source the named stream, but for those that read by one of its consumers. Any thread.</summary>
    public StreamCopier[] Of(string name) => [.. _byOrigin.Value[name]];

    private static ILookup<string, StreamCopier> ListByOrigin(StreamSettings[] copying) =>
        (from stream in copying
         from origin in stream.Origins
         where origin.IsLocal && origin.Consumer.Length == 0
         select (Origin: origin.KeyBeside(stream.Name), Copier: new StreamCopier(origin.CopierOf(stream.Name), origin.Filters)))
        .ToLookup(static one => one.Origin, static one => one.Copier, StringComparer.Ordinal);
}

/// <summary>A stream that mirrors or sources another one.</summary>
/// <param name="Name">The name under which the stream requests messages.</param>
/// <param name="Filters">The subjects that it copies, perhaps patterns; empty for all.</param>
internal sealed record StreamCopier(string Name, string[] Filters);
