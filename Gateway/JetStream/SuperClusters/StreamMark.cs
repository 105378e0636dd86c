using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// The last token of an ack subject on a server with regions or leaves. It distinguishes the delivering stream from others of the same name, in which the ack
/// would remove the wrong message.
/// </summary>
/// <param name="Cluster">A hash of the name of the cluster or leaf that delivered, which may be empty.</param>
/// <param name="Creation">A hash of the stream's creation time, which a move keeps; 0 if that is not known, as for the view of a channel.</param>
/// <param name="Generation">The stream's generation, which a move raises.</param>
internal readonly record struct StreamMark(string Cluster, uint Creation, int Generation)
{
    private const int HashLength = 8;

    private static readonly ConcurrentDictionary<string, string> Hashes = new(StringComparer.Ordinal);

    public static StreamMark Of(string cluster, StreamSettings? stream) => new(HashOf(cluster), HashOf(stream?.Created ?? 0), stream?.Generation ?? 0);

    /// <summary>Reads a token; null if it is no mark.</summary>
    public static StreamMark? Read(ReadOnlySpan<byte> token) => token.Length > 2 * HashLength
        && Utf8Parser.TryParse(token.Slice(HashLength, HashLength), out uint creation, out _, 'x')
        && Utf8Parser.TryParse(token[(2 * HashLength)..], out int generation, out _)
            ? new StreamMark(Encoding.UTF8.GetString(token[..HashLength]), creation, generation)
            : null;

    public bool IsFrom(string cluster) => Cluster == HashOf(cluster);

    /// <summary>Whether it is certain that another site has delivered. Some servers of a cluster may have its name in their settings, and others not.</summary>
    public bool IsFromOtherThan(string site) => site.Length > 0 && !IsFrom(site) && !IsFrom("");

    /// <summary>Whether a stream of the cluster that delivered is the marked one.</summary>
    public bool Fits(long created) => Creation == 0 || Creation == HashOf(created);

    /// <summary>Whether a stream is the marked one after a move. Two restores of one backup have the same creation time too.</summary>
    public bool HasBecome(long created, int generation) => generation > Generation && Creation == HashOf(created);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Cluster}{Creation:x8}{Generation}");

    private static string HashOf(string cluster) => Hashes.GetOrAdd(cluster, SubjectNames.Hash);

    private static uint HashOf(long created) => unchecked((uint)(created ^ (created >> 32)));
}
