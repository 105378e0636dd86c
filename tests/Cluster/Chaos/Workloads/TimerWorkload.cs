using System.Text;
using Bayou.Checker;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>A stream with TTLs, schedules and atomic batches, which a <see cref="TimerBook"/> judges.</summary>
internal sealed class TimerWorkload() : Workload("TTLs, schedules and batches")
{
    private const int StreamNotFound = 10059;
    private const int MessageNotFound = 10037;
    private const int WrongLastSequence = 10071;

    /// <summary>The answer to a batch that is sent again after it was stored.</summary>
    private const int DuplicateInBatch = 10201;

    protected override async Task RoundAsync(Random random)
    {
        var name = UniqueName.Next("timed");
        var book = new TimerBook(name);
        await AnyClient(random).AskAsync("STREAM.CREATE." + name, new
        {
            name,
            subjects = new[] { name + ".>" },
            num_replicas = Surroundings.AnyReplicas(random),
            duplicate_window = TimeSpan.FromHours(1).Ticks * 100,
            allow_msg_ttl = true,
            allow_msg_schedules = true,
            allow_atomic = true,
        });
        await PublishAsync(book, book.Ticker, random);
        for (var step = 1; step <= 60; step++)
        {
            await PublishAsync(book, book.Draw(random, DateTimeOffset.UtcNow), random);
            await (step % 20 == 0 ? ReadAsync(book, name, random) : RestAsync(TimeSpan.FromMilliseconds(50)));
        }

        await PublishAsync(book, book.EndOfTicker, random);
        (Anomaly Anomaly, string What)? open;
        var before = Surroundings.Calm.Total;
        do
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            var info = await AnyClient(random).AskAsync("STREAM.INFO." + name);
            open = book.FindOpen(await ReadAsync(book, name, random), info.GetProperty("state").GetProperty("messages").GetUInt64());
        }
        while (open is not null && Surroundings.Calm.Total - before < Surroundings.CalmNeeded);

        if (open is var (anomaly, what))
        {
            Surroundings.Find(anomaly, what);
        }

        await AnyClient(random).AskAsync("STREAM.DELETE." + name, body: null, StreamNotFound);
    }

    private async Task PublishAsync(TimerBook book, TimedPublish publish, Random random)
    {
        string[] headers = [.. publish.Headers.Select(static lines => $"NATS/1.0\r\nNats-Msg-Id: {UniqueName.Next("id")}\r\n{lines}\r\n")];
        await AnyClient(random).PublishAsync(publish.Subject, headers, WrongLastSequence, DuplicateInBatch);
        book.OnAcknowledged(publish);
    }

    private async Task<IReadOnlyList<TimedMessage>> ReadAsync(TimerBook book, string stream, Random random)
    {
        var (seen, asked, client, request) = (new List<TimedMessage>(), DateTimeOffset.UtcNow, AnyClient(random), "STREAM.MSG.GET." + stream);
        while ((await client.AskAsync(request, new { seq = (seen.LastOrDefault()?.Sequence ?? 0) + 1, next_by_subj = ">" }, MessageNotFound))
            .TryGetProperty("message", out var message))
        {
            seen.Add(new TimedMessage(
                message.GetProperty("seq").GetUInt64(), message.GetProperty("time").GetDateTimeOffset(), message.GetProperty("subject").GetString()!,
                Encoding.ASCII.GetString(message.GetProperty("hdrs").GetBytesFromBase64())));
        }

        foreach (var (anomaly, what) in book.Judge(seen, asked))
        {
            Surroundings.Find(anomaly, what);
        }

        return seen;
    }
}
