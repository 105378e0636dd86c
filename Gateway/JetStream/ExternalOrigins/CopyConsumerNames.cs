using System.Runtime.CompilerServices;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>
/// Names the consumers of one stream at its origins as nats-server would, so that either server goes on with the other's consumer after a migration. A source
/// has a plain name while no other source has a stream of the same name, and a qualified one otherwise. So an edit of the list can rename its consumer.
/// Unlike there, a <paramref name="site"/> other than 0 stands in for a missing domain.
/// </summary>
internal sealed class CopyConsumerNames(StreamSettings stream, string? domain, ulong site)
{
    /// <summary>The prefix for an origin in another cluster: this server's own API finds its home.</summary>
    public const string OwnApi = "$JS.API";

    /// <summary>Kept beside the list, since the reader of each source names its consumer, and a stream may have thousands.</summary>
    private static readonly ConditionalWeakTable<StreamSource[], ILookup<string, StreamSource>> SourcesByName = [];

    private readonly ILookup<string, StreamSource> _sourcesByName =
        SourcesByName.GetValue(stream.Sources, static sources => sources.ToLookup(static source => source.Name, StringComparer.Ordinal));

    /// <summary>Stands for the stream with its account and domain.</summary>
    public string Owner { get; } = OwnerOf(ChannelKey.Parse(stream.Name), domain);

    /// <summary>The consumer that is made in place of the named one on a nats-server before 2.14.</summary>
    public static string Acking(string name) => $"{name}_ACKS";

    /// <summary>The consumer that keeps the messages of an interest stream while <see cref="Acking"/> is made again.</summary>
    public static string Keeping(string name) => $"{name}_KEEP";

    public OriginConsumer Of(StreamSource origin) => Name(origin, isQualified: SharesName(origin));

    /// <summary>The name that a source has with another list of sources. A mirror has only one.</summary>
    public OriginConsumer OtherOf(StreamSource origin) => Name(origin, isQualified: !SharesName(origin));

    /// <summary>Lists the consumers of all origins, but for those that the origin's owner has prepared.</summary>
    public OriginConsumers List(Func<StreamSource, bool> isExternal)
    {
        var origins = stream.Origins.Where(static origin => origin is { Consumer: "", IsOnOldServer: false }).ToLookup(isExternal);
        return new OriginConsumers(Owner, [.. origins[true].Select(Of)], [.. origins[false].Select(Of)], [.. origins[true].Select(OtherOf)]);
    }

    private static string OwnerOf(ChannelKey key, string? domain) => SubjectNames.Hash($"{key.Name} {key.Account}{(domain is null ? "" : $" {domain}")}");

    private bool SharesName(StreamSource origin) => _sourcesByName[origin.Name].Skip(1).Any();

    private OriginConsumer Name(StreamSource origin, bool isQualified)
    {
        var addressed = origin with { External = origin.External ?? new ExternalOrigin(OwnApi, Deliver: "", Id: "") };
        var own = site == 0 || domain is not null ? Owner : SubjectNames.Hash($"{Owner} {site:x}");
        var name = stream.Mirror is not null ? $"JS_MIRROR_{own}" : $"JS_SRC_{SubjectNames.Hash(isQualified ? $"{own} {addressed.Key}" : own)}";
        return new OriginConsumer(addressed.External.Api, origin.Name, name);
    }
}
