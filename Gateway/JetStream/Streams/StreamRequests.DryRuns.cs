using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>Finds the error that a stream's settings would get, and changes nothing. The result is null for none.</summary>
internal sealed partial class StreamRequests
{
    public async Task<ApiError?> CheckCreationAsync(string name, StreamConfig requested)
    {
        var (config, error) = await CompleteAsync(name, requested);
        if ((error ?? await CheckHomeAsync(config)) is { } refusal)
        {
            return refusal;
        }

        var settings = SettingsCodec.ToSettings(config, ChannelMetadataKeys.ChannelOf(config), created: 0);
        return await account.CheckAsync(settings, isNew: true, isDryRun: true) switch
        {
            { Outcome: StreamOutcome.Done } => await CheckSubjectsAsync(name, settings.Subjects),
            { Outcome: StreamOutcome.Exists, Stream: { } existing } when StreamRules.Repeats(config, ConfigOf(existing, config)) => null,
            var refused => ErrorOf(refused),
        };
    }

    /// <summary>The result for a move without an obstacle here is <see cref="Passed"/>.</summary>
    public async Task<object?> CheckUpdateAsync(string name, StreamConfig requested)
    {
        if (await FindAsync(name) is not { } stream)
        {
            return ApiErrors.StreamNotFound;
        }

        if (!stream.Allows(StreamUse.Change))
        {
            return ApiErrors.StreamNotOpen(stream.Phase);
        }

        var (current, config, error) = await UnlessAbsentAsync(stream, () => CompleteUpdateAsync(stream, requested));
        return error is not null || (stream.Move is not null && config.Placement?.Cluster != ClusterName) ? error
            : FindOtherCluster(config) is { } target && target != current.Placement?.Cluster ? CheckMove(target, $"cluster {target}")
            : await FindClusterForTagsAsync(stream, config) is { } other ? CheckMove(other, "another cluster")
            : await CheckStayingAsync(stream, config);

        object CheckMove(string cluster, string deciding) => RefuseMove(account.SuperCluster!, stream, config, cluster) ?? (object)new Passed(deciding);
    }

    /// <summary>Any cluster that a stream might move to, because its own lacks the new tags; null if it would stay.</summary>
    private async Task<string?> FindClusterForTagsAsync(StreamSettings stream, StreamConfig config) =>
        config.Placement?.Cluster is null && account.SuperCluster?.Calls.InReach.FirstOrDefault() is { } other
        && await CheckServersAsync(stream, config) is not null && HasNewTags(stream, config)
            ? other
            : null;

    private static bool HasNewTags(StreamSettings stream, StreamConfig config) =>
        !(config.Placement?.Tags ?? []).SequenceEqual(SettingsCodec.ConfigOf(stream).Placement?.Tags ?? []);

    /// <summary>Why this cluster lacks the servers for an update; null if it has them. A check that is no dry run may put a format level into force.</summary>
    private async Task<ApiError?> CheckServersAsync(StreamSettings stream, StreamConfig config, bool isDryRun = true) =>
        (HasNewTags(stream, config) ? CheckOwnTags(config) : null)
        ?? (await account.CheckAsync(SettingsCodec.ToSettings(config, stream.Channel, stream.Created), isNew: false, isDryRun)
            is { Outcome: StreamOutcome.NoServers } refusal ? ErrorOf(refusal) : null);

    /// <summary>Checks the servers and the subjects of an update.</summary>
    private async Task<ApiError?> CheckStayingAsync(StreamSettings stream, StreamConfig config)
    {
        var settings = SettingsCodec.ToSettings(config, stream.Channel, stream.Created);

        // Without a named cluster, the stream would move to one that has its tags.
        var unmet = account.SuperCluster is not null && config.Placement?.Cluster is null ? null : await CheckServersAsync(stream, config);
        return unmet ?? await CheckSubjectsAsync(stream.Name, [.. settings.Subjects.Except(stream.IsCapturing ? stream.Subjects : [], StringComparer.Ordinal)]);
    }

    private async Task<ApiError?> CheckSubjectsAsync(string name, IReadOnlyList<string> subjects) =>
        (await account.ListAsync()).Any(other => other.IsCapturing && other.Name != name && SubjectNames.Overlap(other.Subjects, subjects))
        || (!DirectoryEntry.IsRegional(name) && account.Elsewhere.Any(other => other.Name != name && SubjectNames.Overlap(other.Subjects, subjects)))
            ? ApiErrors.StreamSubjectOverlap
            : null;
}
