using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// Checks the names and subjects in an uploaded backup, which its sender may have written. They become keys of the cluster and parts of protocol lines. The
/// other rules of new consumers do not apply, since updates of their stream may have left real ones that break them.
/// </summary>
internal static class UploadedNames
{
    /// <summary>Says why a backup cannot be restored as a stream; null if it can.</summary>
    public static string? FindFault(StreamBackupReader backup, string stream) =>
        backup.Channel is { } channel && !Fits(channel, stream) ? "the backup has a channel whose name is invalid, or is not that of the stream"
        : backup.Consumers.Any(static consumer => !IsValid(consumer.Key, consumer.Value.Config)) ? "the backup has a consumer with an invalid name or subject"
        : null;

    /// <summary>A channel that is not captured has no settings of its own, so its name alone decides which stream appears.</summary>
    private static bool Fits(ArchivedChannel channel, string stream) =>
        ChannelMetadataKeys.IsChannelName(channel.Name) && Encoding.UTF8.GetByteCount(channel.Name) <= NewRecord.MaxNameBytes
        && (channel.IsCapturing || StreamNameOf(channel.Name) == stream);

    private static string StreamNameOf(string channel) =>
        string.Concat(channel.Select(static letter => letter is '.' or ' ' or '\\' || char.IsControl(letter) ? '_' : letter));

    private static bool IsValid(string name, ConsumerConfig config) =>
        SubjectNames.IsName(name) && config.Filters.All(SubjectNames.IsSubject)
        && (!config.IsPush || (SubjectNames.IsSubject(config.DeliverSubject!) && SubjectNames.IsLiteral(config.DeliverSubject!)));
}
