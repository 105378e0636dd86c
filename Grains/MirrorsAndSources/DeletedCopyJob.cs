using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Jobs;
using Bayou.Grains.Metadata;
using Bayou.Records.Jobs;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>
/// Does the work of <see cref="ConsumerCleanupJob"/> for a stream that has been deleted: it deletes the consumers in the stream's row, and then the row. Runs
/// on the leader of the metadata. A new stream of the same name takes the row over.
/// </summary>
internal sealed partial class DeletedCopyJob(string stream, FeedServices services)
    : SiloJob(new(JobKind.Source, stream, Place: -1), version: stream, peer: null)
{
    /// <summary>An origin that stays away for so long is taken to be gone. The row counts the hours, since a date may jump.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(14);

    private readonly Backoff _pauses = ConsumerCleanupJob.CreatePauses(services.Time);
    private long? _begun;

    /// <summary>The hours since then that the row has.</summary>
    private int _notedHours;

    public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
    {
        var (metadata, owner) = (services.Host.Metadata, services.Remote.NameConsumers(new StreamSettings { Name = stream }, site: 0).Owner);

        // The list of jobs may have been made while this server was catching up.
        if (await metadata.FindChannelAsync(StreamChannels.ChannelOf(stream)) is null)
        {
            var (version, consumers) = metadata.Consumers.Read(stream, owner);
            var left = await RemoveAsync(consumers, end);
            var hours = (int)services.Time.GetElapsedTime(_begun ??= services.Time.GetTimestamp()).TotalHours;
            var waited = metadata.Consumers.ReadWaitedHours(stream) + hours - _notedHours;
            if (waited >= LongestWait.TotalHours)
            {
                Array.ForEach(left, one => LogLeft(services.Logger, stream, one.Name, one.Origin, one.Api));
                left = [];
            }

            if (left is [] || left.Length < consumers.Length || hours > _notedHours)
            {
                _notedHours = hours;
                await ConsumerRows.TryWriteAsync(metadata, stream, version, owner, left, waited);
            }
        }

        // The job ends by leaving the list, so that it goes on if the stream has come and gone again meanwhile.
        return false;
    }

    public override Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end) => Task.Delay(_pauses.Next(), time, end);

    public override void LogStanding(string reason) => ConsumerCleanupJob.LogTrouble(services.Logger, stream, reason);

    /// <summary>Returns the consumers that are left. A stream of the same name in another region may read by them, so all stay while there is one.</summary>
    private async Task<OriginConsumer[]> RemoveAsync(OriginConsumer[] consumers, CancellationToken end)
    {
        if (services.Remote.IsElsewhere(stream))
        {
            return consumers;
        }

        var results = await Task.WhenAll(consumers.Select(one => ConsumerCleanupJob.TryRemoveAsync(services, stream, one, [], isOverdue: false, end)));
        return [.. consumers.Where((_, place) => results[place] != true)];
    }

    [LoggerMessage(2043, LogLevel.Warning,
        "The deleted stream {Stream} may have left its consumer {Consumer} of {Origin} at {Api}. Delete it there, unless another copy reads by it")]
    private static partial void LogLeft(ILogger logger, string stream, string consumer, string origin, string api);
}
