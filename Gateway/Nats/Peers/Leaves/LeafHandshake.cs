using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The lines that two servers exchange in turn before their leaf connection begins, and the change to compression among them.</summary>
internal sealed class LeafHandshake(IConnectionTransport transport, TimeProvider time) : PeerHandshake(transport), IAsyncDisposable
{
    /// <summary>Beginnings of nats-server's errors that make the other side wait before it dials again.</summary>
    public const string LoopError = "Loop detected";

    /// <inheritdoc cref="LoopError"/>
    public const string SameClusterError = "remote leafnode has same cluster name";

    /// <inheritdoc cref="LoopError"/>
    public const string VersionError = "connection rejected since minimum version required is";

    /// <summary>Advice for this server's log. nats-server has no such error, so the other side is not told.</summary>
    public const string ExtensionRefusal = "JetStream cannot be extended over a shared system account: give each side a domain of its own, as in "
        + "jetstream { domain: shop }, and reach the other by $JS.<domain>.API; or remove the remote of the system account";

    /// <summary>The connection, with its compression once that has begun.</summary>
    public override IConnectionTransport Transport => Compressor ?? base.Transport;

    public S2Transport? Compressor { get; private set; }

    /// <summary>A choice of compression under nats-server's name.</summary>
    public static string NameOf(LeafCompression compression) => compression switch
    {
        LeafCompression.Off => "off",
        LeafCompression.Accept => "accept",
        LeafCompression.Auto => "s2_auto",
        LeafCompression.Uncompressed => "s2_uncompressed",
        _ => "s2_fast",
    };

    /// <summary>Whether two servers with these choices use the format of S2. Both come to the same result.</summary>
    public static bool AgreeToCompress(LeafCompression own, string? other) =>
        own != LeafCompression.Off && (other == "accept" ? own != LeafCompression.Accept : other?.StartsWith("s2_", StringComparison.Ordinal) is true);

    /// <summary>Reads and writes the format of S2 from here on.</summary>
    public void Compress(LeafCompression compression, int maxBlockBytes) =>
        Compressor = new S2Transport(base.Transport, time, maxBlockBytes) { Compresses = compression != LeafCompression.Uncompressed };

    /// <inheritdoc cref="PeerHandshake.ReadInfoJsonAsync"/>
    public async Task<LeafInfo> ReadInfoAsync(CancellationToken cancellation) => LeafInfo.Read(await ReadInfoJsonAsync(cancellation));

    public ValueTask DisposeAsync() => Compressor?.DisposeAsync() ?? ValueTask.CompletedTask;
}
