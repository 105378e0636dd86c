using Bayou.Grains.Backups;

namespace Bayou.Grains.Importing;

/// <summary>The counts of one stream after its messages were read from the files of nats-server.</summary>
/// <param name="Stream">The stream.</param>
/// <param name="Found">Messages in the files that are neither deleted nor expired.</param>
/// <param name="Expired">Messages that have passed the stream's age limit since nats-server last looked.</param>
/// <param name="Stored">Messages that the new stream has, by its own count.</param>
/// <param name="LastSequence">The last sequence of the new stream.</param>
public sealed record StreamTally(ImportedStream Stream, long Found, long Expired, long Stored, ulong LastSequence)
{
    /// <summary>The bytes of the new stream, as limits count them.</summary>
    public ChannelSize Size { get; init; }

    /// <summary>The bytes that the same messages counted in nats-server. They grow on their way in, above all under a key.</summary>
    public long FoundBytes { get; init; }

    /// <summary>Whether the messages have grown beyond <c>max_bytes</c>, which is in force from the first start on.</summary>
    public bool HasOutgrownLimit => Stream.Settings.MaxBytes > 0 && Size.Bytes > Math.Max(Stream.Settings.MaxBytes, FoundBytes);
}
