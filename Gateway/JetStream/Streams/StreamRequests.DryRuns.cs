using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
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

        return await account.CheckNewAsync(SettingsCodec.ToSettings(config, ChannelMetadataKeys.ChannelOf(config), created: 0)) switch
        {
            { Outcome: StreamOutcome.Done } => null,
            { Outcome: StreamOutcome.Exists, Stream: { } existing } when StreamRules.Repeats(config, ConfigOf(existing, config)) => null,
            var refused => ErrorOf(refused),
        };
    }

    public async Task<ApiError?> CheckUpdateAsync(string name, StreamConfig requested)
    {
        if (await FindAsync(name) is not { } stream)
        {
            return ApiErrors.StreamNotFound;
        }

        if (!stream.Allows(StreamUse.Change))
        {
            return ApiErrors.StreamNotOpen(stream.Phase);
        }

        var (_, config, error) = await UnlessAbsentAsync(stream, () => CompleteUpdateAsync(stream, requested));
        if (error is not null)
        {
            return error;
        }

        var subjects = SettingsCodec.ToSettings(config, stream.Channel, stream.Created).Subjects;
        return (await account.ListAsync()).Any(other => other.IsCapturing && other.Name != name && SubjectNames.Overlap(other.Subjects, subjects))
            ? ApiErrors.StreamSubjectOverlap
            : null;
    }
}
