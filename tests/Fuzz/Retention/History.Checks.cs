using System.Text;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Retention;

/// <summary>Compares the servers with the model.</summary>
internal sealed partial class History
{
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(20);

    private string Sort => _ledger.IsWorkQueue ? "a work queue" : "an interest stream";

    /// <summary>Every message is in the stream, or the model knows why not.</summary>
    public async Task AuditAsync()
    {
        var present = await client.ListAsync(stream);
        var absent = _ledger.Jobs.FindAll(job => !present.Contains(job.Subject));
        absent.ForEach(static job => job.IsGone = true);

        // The copy is read second: a message is there before it leaves the work queue.
        if (_watcher is not null && absent.Exists(static job => job.Reason is null) && await client.ListAsync(Copy) is var copied)
        {
            absent.FindAll(job => copied.Contains(job.Subject)).ForEach(_ledger.NoteCopied);
        }

        if (absent.FindAll(static job => job.Reason is null) is [_, ..] lost)
        {
            var others = string.Concat(absent.Except(lost).Select(static job => $"\n  {job} is absent because {job.Reason}"));
            throw new FindingException(new($"{Sort} lost messages, after: {_lastEdit}", $"Lost: {string.Join(", ", lost)}{others}"));
        }
    }

    /// <summary>
    /// Without a request, each push consumer gets all that it has not acknowledged, once more, and its heartbeats; and the copy gets all that it lacks.
    /// </summary>
    public async Task AwaitPushesAsync(string after)
    {
        _ledger.Readers.ForEach(Listen);
        Collect();
        _ledger.Readers.ForEach(static reader => reader.Heard.Clear());
        client.Note("all consumers listen, and no request is made");
        await AwaitAsync(
            after, () => _ledger.Readers.Where(static reader => reader.IsPush).SelectMany(DebtsTo).Concat(DebtsToCopy()), () => Task.Delay(Glance));
    }

    /// <summary>Each pull consumer gets all that it has not acknowledged.</summary>
    public async Task AwaitPullsAsync()
    {
        foreach (var reader in _ledger.Readers.Where(static reader => !reader.IsPush))
        {
            reader.Heard.Clear();
            await AwaitAsync("pulls", () => DebtsTo(reader), () => PullAsync(reader, batch: 100));
        }
    }

    private IEnumerable<(string Kind, string Text)> DebtsTo(Reader reader) => _ledger.Kept
        .Where(job => !reader.GivesUp && job.OwedTo.Contains(reader) && !reader.Heard.Contains(job.Subject))
        .Select(job => ($"a {(reader.IsPush ? "push" : "pull")} consumer does not get its messages", $"{reader.Name} is owed {job}"))
        .Concat(reader is { HasHeartbeats: true, Heard.Count: 0 } ? [("a consumer gets no heartbeats", $"{reader.Name} is owed a heartbeat")] : []);

    private IEnumerable<(string Kind, string Text)> DebtsToCopy() => _ledger.Kept.Where(job => job.IsOwedToFeed && !_isCopyFull)
        .Select(job => ($"a {(_mirrors ? "mirror" : "source")} or its consumer does not go on", $"{Copy} and its watcher are owed {job}"));

    private async Task AwaitAsync(string after, Func<IEnumerable<(string Kind, string Text)>> debts, Func<Task> wait)
    {
        using var deadline = new CancellationTokenSource(plan.Timeout);
        Counts["owed and got"] = Counts.GetValueOrDefault("owed and got") + debts().Count();
        while (debts().ToList() is [var first, ..] open)
        {
            if (deadline.IsCancellationRequested)
            {
                // A message that is lost is not delivered either, and is the worse finding.
                await AuditAsync();
                throw new FindingException(new($"{first.Kind}, after: {after}", string.Join('\n', open.Select(static debt => debt.Text))));
            }

            await wait();
            Collect();
        }
    }

    /// <summary>Asks a pull consumer for messages, and waits until they have come or the request has ended.</summary>
    private async Task PullAsync(Reader reader, int batch)
    {
        Collect();
        if (!reader.IsPush)
        {
            var request = Encoding.UTF8.GetBytes($$"""{"batch":{{batch}},"expires":100000000}""");
            client.Connection.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.{reader.Name}", request, reader.Inbox);

            // A pull is lost with its leader.
            using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(5));
            while (reader.Arrivals.Count < batch && reader.Arrivals.All(static message => message.ReplyTo.Length > 0) && !deadline.IsCancellationRequested)
            {
                await Task.Delay(Glance);
            }

            Collect();
        }
    }

    /// <summary>Looks at what has arrived.</summary>
    private void Collect()
    {
        foreach (var reader in _watcher is null ? _ledger.Readers : _ledger.Readers.Append(_watcher))
        {
            while (reader.Arrivals.TryDequeue(out var message))
            {
                reader.Heard.Add(message.Subject);
                var job = _ledger.Jobs.Find(job => job.Subject == message.Subject);
                if (reader == _watcher && message.ReplyTo.Length > 0)
                {
                    client.Connection.Publish(message.ReplyTo, []);
                }

                if (job is not null && reader == _watcher)
                {
                    client.Note($"the copy has {job}");
                    Count("copied");
                    _ledger.NoteCopied(job);
                }
                else if (job is not null)
                {
                    if (!reader.Held.ContainsKey(job))
                    {
                        client.Note($"{reader.Name} is given {job}");
                    }

                    reader.Held[job] = message.ReplyTo;
                }
            }
        }
    }
}
