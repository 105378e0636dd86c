using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Import;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.LiveMigration;

/// <summary>Compares the copies with the other server, and finishes them: channels one at a time, each on its leader, and streams.</summary>
public sealed partial class LiveMigrationAdministration(
    ReplicaHost host, IGrainFactory grains, StreamingOptions streaming, LiveStreamMigrationFinish streams, TimeProvider time,
    ILogger<LiveMigrationAdministration> logger) : ILiveMigrationAdministration
{
    private readonly DurableHandover _durables = new(streaming, time);

    public async Task<MirrorSummary> DescribeAsync()
    {
        var source = await SourceState.ReadAsync(streaming.Mirror);
        var here = await ListAsync();
        return new MirrorSummary
        {
            Channels =
            [
                .. here.Where(channel => channel.Mirror != MirrorStage.None || source.Find(channel.Name) is not null)
                    .Select(channel => Describe(channel, source)),
                .. source.Channels.ExceptBy(here.Select(static channel => channel.Name), static channel => channel.Name)
                    .Select(
                        static channel => new MirroredChannel { Name = channel.Name, Stage = MirrorStage.None, LastSeq = 0, SourceLastSeq = channel.LastSeq }),
            ],
            Streams = await streams.DescribeAsync(),
            Problem = source.Problem,
        };
    }

    public async Task<AdminResult> FinishAsync(string? channel, bool force, bool dryRun)
    {
        if (channel is not null)
        {
            return await FinishChannelsAsync(channel, force, dryRun);
        }

        // No stream is finished unless the channels can be finished too.
        var checkedChannels = await FinishChannelsAsync(channel: null, force, dryRun: true);
        var ofStreams = checkedChannels.Outcome is AdminOutcome.Done or AdminOutcome.Unchanged ? await TryFinishStreamsAsync(null, force, dryRun) : null;
        if (checkedChannels.Outcome != AdminOutcome.Done || ofStreams is { Outcome: not AdminOutcome.Done })
        {
            return ofStreams ?? (checkedChannels.Outcome == AdminOutcome.Unchanged && streaming.Mirror is { CopiesStreams: true }
                ? checkedChannels with { Message = "No stream or channel is a copy." }
                : checkedChannels);
        }

        var ofChannels = dryRun ? checkedChannels : await FinishChannelsAsync(channel: null, force, dryRun: false);
        return ofStreams is null
            ? ofChannels
            : ofChannels with { Message = $"{ofStreams.Message} {ofChannels.Message}", Warnings = [.. ofStreams.Warnings, .. ofChannels.Warnings] };
    }

    public async Task<AdminResult> FinishStreamAsync(string stream, bool force, bool dryRun) =>
        await TryFinishStreamsAsync(stream, force, dryRun) ?? new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"Stream {stream} is no copy." };

    private async Task<AdminResult?> TryFinishStreamsAsync(string? stream, bool force, bool dryRun)
    {
        try
        {
            return await streams.FinishAsync(stream, force, dryRun);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return new AdminResult { Outcome = AdminOutcome.Unavailable, Message = $"{exception.Message} Ask again; streams that are finished stay so." };
        }
    }

    private async Task<AdminResult> FinishChannelsAsync(string? channel, bool force, bool dryRun)
    {
        try
        {
            var here = (await ListAsync()).Where(known => channel is null || known.Name == channel).ToList();
            var copies = here.Where(static known => known.Mirror == MirrorStage.Copying).ToList();
            var source = await SourceState.ReadAsync(streaming.Mirror);
            List<string> missing = [.. source.Channels.Select(static other => other.Name)
                .Where(name => channel is null || name == channel)
                .Except(here.Where(static known => known.Mirror != MirrorStage.None).Select(static known => known.Name))];
            if (copies.Count == 0 && missing.Count == 0)
            {
                return new AdminResult
                {
                    Outcome = AdminOutcome.Unchanged, Message = channel is null
                    ? "No channel is a copy."
                    : $"Channel {channel} is no copy."
                };
            }

            // Finishing a single channel is for clients that migrate one by one, so clients on the other server are only a warning then.
            List<string> obstacles = [.. FinishCheck.FindObstacles(copies, missing, source, streaming)];
            List<string> warnings = [];
            if (FinishCheck.FindClients(source) is { } clients)
            {
                (channel is null ? obstacles : warnings).Add(clients);
            }

            return obstacles.Count == 0 || force
                ? await FinishAsync(copies, source, [.. obstacles, .. warnings], force, dryRun)
                : new AdminResult { Outcome = AdminOutcome.Refused, Message = string.Join(' ', obstacles), Allowed = ["force"] };
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return Unavailable(exception.Message);
        }
    }

    private static MirroredChannel Describe(ChannelStats channel, SourceState source)
    {
        var last = source.Find(channel.Name)?.LastSeq;
        return new MirroredChannel
        {
            Name = channel.Name,
            Stage = channel.Mirror,
            LastSeq = channel.LastSequence,
            SourceLastSeq = last,
            Lag = channel.Mirror == MirrorStage.Copying && last is { } there ? there - Math.Min(there, channel.LastSequence) : null,
        };
    }

    private static AdminResult Unavailable(string reason) =>
        new() { Outcome = AdminOutcome.Unavailable, Message = $"{reason} Ask again; channels that are finished stay so." };

    /// <summary>Lists the channels, but not JetStream's mirrors: they are marked as copies too, and must not be finished.</summary>
    private async Task<IReadOnlyList<ChannelStats>> ListAsync() =>
    [
        .. (await grains.GetGrain<IMonitoringGrain>(0).FindChannelsAsync(ChannelPattern.All, offset: 0, limit: int.MaxValue)).Items
            .Where(channel => host.Registry.PlacementOf(new ChannelName(channel.Name))?.Stream is not ({ Mirror: not null } or { IsPromoted: true })),
    ];

    private async Task<AdminResult> FinishAsync(List<ChannelStats> copies, SourceState source, List<string> warnings, bool force, bool dryRun)
    {
        var count = 0;
        foreach (var copy in copies)
        {
            var other = source.Find(copy.Name);
            List<MirroredDurable> durables = other is null ? [] : [.. DurableHandover.DurablesOf(other)];
            count += durables.Count;
            for (var i = 0; i < durables.Count && !dryRun; i++)
            {
                try
                {
                    durables[i] = await _durables.ResolveAsync(other!, durables[i]);
                }
                catch (SourceException exception)
                {
                    var trouble = $"What is pending of durable {durables[i].DurableName} in channel {copy.Name} cannot be learned: {exception.Message}.";
                    if (!force)
                    {
                        return Unavailable(trouble);
                    }

                    warnings.Add($"{trouble} It gets everything again.");
                }
            }

            if (!dryRun && host.Registry.PlacementOf(new ChannelName(copy.Name)) is { } placement)
            {
                await LeaderCalls.RetryAsync(time, () => grains.GetChannel(copy.Name)
                    .EndMirrorAsync(placement.Group.Value, other is { Msgs: 0 } ? other.LastSeq + 1 : 0, durables));
                LogFinished(copy.Name, durables.Count);
            }
        }

        return new AdminResult
        {
            Outcome = AdminOutcome.Done,
            Message = $"Clients {(dryRun ? "would " : "")}publish here from now on. Channels: {copies.Count}, durables of the other server: {count}.",
            Warnings = warnings,
        };
    }

    [LoggerMessage(2411, LogLevel.Information,
        "Mirror of channel \"{Channel}\" finished: the channel accepts publishes, and {Durables} durables of the other server continue here")]
    private partial void LogFinished(string channel, int durables);
}
