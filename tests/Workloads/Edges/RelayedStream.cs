using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>A stream that gets its messages from an outbox or another stream, some time after their publishers have the ack.</summary>
internal sealed class RelayedStream(Workload workload, Site site, Account account, string name, Destination destination)
{
    private readonly StreamProgress _progress = new(workload, name);
    private readonly Dictionary<Message, long> _sequences = [];

    public Site Site => site;

    public string Name => name;

    public Destination Destination => destination;

    /// <summary>A client at its site.</summary>
    public JetStreamClient Owner { get; } = workload.ConnectJetStream(site, account.Owner, "owner");

    /// <summary>Its messages as far as they have been read.</summary>
    public List<StoredMessage> Stored { get; } = [];

    private World World => workload.World;

    public Task WatchAsync() => _progress.WatchAsync(Owner, meanSeconds: 3);

    /// <summary>Reads until all that is owed is there, or overdue.</summary>
    public Task<bool> AwaitOwedAsync() => World.EventuallyAsync(async () =>
    {
        await ReadOnAsync();
        return destination.Missing.All(Has);
    });

    public async Task ReadOnAsync()
    {
        foreach (var stored in await Owner.ReadAsync(name, Stored.Count == 0 ? 1 : Stored[^1].Sequence + 1))
        {
            Stored.Add(stored);
            if (World.Ledger.Find(stored.Payload) is { } message)
            {
                _sequences.TryAdd(message, stored.Sequence);
            }
        }
    }

    /// <summary>Holds what has been read against the ledger.</summary>
    public void Judge()
    {
        foreach (var stored in Stored)
        {
            var message = destination.Receive(stored.Payload, $"at sequence {stored.Sequence}");
            if (message is not null && message.Subject != stored.Subject)
            {
                destination.Report("has another subject", message);
            }

            if (message is not null && _sequences[message] != stored.Sequence)
            {
                // The repeat has been judged, and a backup is right to have it too.
                destination.AllowRepeat(message);
            }
        }

        destination.Close();
    }

    /// <summary>Whether a message is among those that have been read.</summary>
    public bool Has(Message message) => _sequences.ContainsKey(message);

    /// <summary>Whether a message came only after a time, so that the place before it must have had it until then.</summary>
    public bool HasComeAfter(Message message, TimeSpan time) =>
        _sequences.TryGetValue(message, out var sequence) && _progress.ReachedOnlyAfter(sequence, time);

    public async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original == site)
        {
            await CheckRestoredAsync(
                backup,
                name,
                destination.InBackup(backup),
                message => _progress.HadReached(_sequences.GetValueOrDefault(message, long.MaxValue), backup.BegunAt));
        }
    }

    /// <summary>Reads a stream of a restored backup, which owes only some of the messages that were acknowledged before it.</summary>
    public async Task CheckRestoredAsync(RestoredBackup backup, string stream, Destination twin, Func<Message, bool> isOwed)
    {
        twin.Missing.Where(message => !isOwed(message)).ToList().ForEach(message => twin.Excuse(message, "it may have been at another site then"));
        var auditor = workload.ConnectJetStream(backup.Copy, account.Owner, "auditor");
        foreach (var stored in await auditor.ReadAsync(stream))
        {
            twin.Receive(stored.Payload, $"stored in {stream} at sequence {stored.Sequence}");
        }

        twin.Close();
        await auditor.Nats.CloseAsync();
    }
}
