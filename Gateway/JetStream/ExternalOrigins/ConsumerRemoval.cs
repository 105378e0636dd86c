using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>Deletes a consumer that a mirror or source no longer reads by, at its origin.</summary>
internal sealed class ConsumerRemoval(RemoteApi api, OriginConsumer consumer)
{
    /// <inheritdoc cref="IRemoteStreams.TryRemoveConsumerAsync"/>
    public async Task<bool> TryAsync(string[] successors, bool isOverdue, CancellationToken end)
    {
        var retention = await FindRetentionAsync(end);
        if (retention == RetentionPolicy.Limits)
        {
            return true;
        }

        // A stream of interest drops what no consumer wants, so the successors come first. A work queue keeps its jobs, and may refuse a second consumer.
        if (retention == RetentionPolicy.Interest || (retention is null && !isOverdue))
        {
            foreach (var successor in successors)
            {
                if (!await IsFoundAsync("INFO", successor, end) && !await IsFoundAsync("INFO", CopyConsumerNames.Acking(successor), end))
                {
                    return false;
                }
            }
        }

        foreach (var name in new[] { consumer.Name, CopyConsumerNames.Acking(consumer.Name), CopyConsumerNames.Keeping(consumer.Name) })
        {
            await IsFoundAsync("DELETE", name, end);
        }

        return true;
    }

    /// <summary>Null without an answer, since the request may be denied. A stream that is gone counts as one with limits: neither keeps messages.</summary>
    private async Task<RetentionPolicy?> FindRetentionAsync(CancellationToken end)
    {
        try
        {
            var stream = await api.AskAsync<RemoteStream>($"STREAM.INFO.{consumer.Origin}", "", end);
            return IsMissing(stream) ? RetentionPolicy.Limits : RemoteApi.Read<StreamConfig>(RemoteApi.Require(stream).Config).Retention;
        }
        catch (UnansweredException)
        {
            return null;
        }
    }

    /// <summary>Sends a request about a consumer; false if there is no such consumer.</summary>
    private async Task<bool> IsFoundAsync(string verb, string name, CancellationToken end)
    {
        var answer = await api.AskAsync<RemoteConsumer>($"CONSUMER.{verb}.{consumer.Origin}.{name}", "", end);
        if (IsMissing(answer))
        {
            return false;
        }

        RemoteApi.Require(answer);
        return true;
    }

    private static bool IsMissing(RemoteAnswer answer) =>
        answer.Error?.ErrorCode is { } code && (code == ApiErrors.StreamNotFound.ErrorCode || code == ApiErrors.ConsumerNotFound.ErrorCode);
}
