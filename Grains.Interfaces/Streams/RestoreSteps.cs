namespace Bayou.Grains.Interfaces.Streams;

/// <summary>Steps that all restores into a running cluster share, whether the backup is one of JetStream or of <c>bayou backup</c>.</summary>
public static class RestoreSteps
{
    /// <summary>Bytes of messages to restore in one call.</summary>
    private const int TargetBytes = 512 * 1024;

    /// <summary>Splits messages into the calls of <see cref="IStreamGrain.RestoreAsync"/>, each with the next times of its schedules.</summary>
    public static IEnumerable<(StoredMessage[] Messages, NextFiring[] Schedules)> Split(IEnumerable<StoredMessage> messages, ILookup<ulong, NextFiring> firings)
    {
        var (part, bytes) = (new List<StoredMessage>(), 0);
        foreach (var message in messages.Append<StoredMessage?>(null))
        {
            if (part.Count > 0 && (message is null || bytes >= TargetBytes))
            {
                yield return ([.. part], [.. part.SelectMany(one => firings[one.Sequence])]);
                (part, bytes) = ([], 0);
            }

            if (message is not null)
            {
                part.Add(message);
                bytes += message.Headers.Length + message.Payload.Length + 64;
            }
        }
    }

    /// <summary>The settings that create a saved consumer at its position.</summary>
    public static ConsumerSettings ForRestore(this ConsumerSettings saved, ulong after, ulong deliveries) =>
        saved with { Start = ConsumerStart.Sequence, StartAfter = after, StartDeliveries = deliveries, TakesOver = string.Empty };
}
