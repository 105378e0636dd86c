using Bayou.Checker;

namespace Bayou.ClusterTests.Chaos;

/// <summary>Reads a key of a bucket and updates it, provided that its revision has not changed since the read.</summary>
internal sealed class ChaosKeyClient(StreamPublisher session, ChaosHistory history, int number, string bucket, int channel, Random random)
{
    private const int Keys = 3;
    private const int WrongLastSequence = 10071;
    private static readonly TimeSpan AnswerBudget = TimeSpan.FromSeconds(2);

    public async Task RunAsync(CancellationToken stopping)
    {
        var connection = history.OpenConnection($"keys-{number}/", channel);
        while (!stopping.IsCancellationRequested)
        {
            var key = random.Next(1, Keys + 1);
            if (await ReadAsync(key) is not { } revision || !await UpdateAsync(connection, key, revision))
            {
                // The order holds only within one connection: a suspended server still takes what the old one has brought.
                session.Drop();
                connection = history.OpenConnection($"keys-{number}/", channel);
            }

            await Task.Delay(history.Pause, CancellationToken.None);
        }
    }

    private async Task<ulong?> ReadAsync(int key)
    {
        history.Add(new HistoryEvent { Kind = EventKind.Asked, Actor = number, Channel = channel, Key = key });
        if (await StreamApi.ReadLastAsync(session.Connection, bucket, $"{bucket}.{key}") is not { } message)
        {
            return null;
        }

        history.Add(new HistoryEvent
        {
            Kind = EventKind.Answered,
            Actor = number,
            Channel = channel,
            Key = key,
            Sequence = message.Sequence,
            Value = Payload.ValueOf(message.Payload),
            Hash = Payload.HashOf(message.Payload),
        });
        return message.Sequence;
    }

    /// <summary>Updates a key; false if the outcome is unknown.</summary>
    private async Task<bool> UpdateAsync(int connection, int key, ulong revision)
    {
        var (value, payload) = history.Publish(connection);
        history.Add(new HistoryEvent { Kind = EventKind.Keyed, Value = value, Key = key });
        history.Add(new HistoryEvent { Kind = EventKind.Expected, Value = value, Key = key, Sequence = revision });
        var headers = $"NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: {revision}\r\n\r\n";
        var answer = await session.PublishAsync($"{bucket}.{key}", headers, payload, AnswerBudget);
        history.Add(answer switch
        {
            { Error: 0 } stored => new HistoryEvent { Kind = EventKind.Acknowledged, Value = value, Sequence = stored.Sequence },
            { Error: WrongLastSequence } => new HistoryEvent { Kind = EventKind.Refused, Value = value },
            _ => new HistoryEvent { Kind = EventKind.Abandoned, Value = value },
        });
        return answer is not null;
    }
}
