using Bayou.Records;
using Bayou.Storage.Postgres;
using Bayou.Workloads;
using Bayou.Workloads.Stages;

namespace Bayou.Worlds.Simulated.Databases;

/// <summary>The database of a machine: its tables, and its outage.</summary>
internal sealed class SimulatedDatabase(SimulatedStage stage, string name) : IDatabase
{
    /// <summary>How often each mixture of commands was written in one transaction. A command begins with the tag of its one field.</summary>
    private readonly Dictionary<string, int> _mixtures = [];

    private (DatabaseFault Fault, TaskCompletionSource Begun)? _aim;

    public Random Random { get; } = Draws.For(stage.Seed, $"database of {name}");

    public DatabaseTables Tables => field ??= new(Chance.NewGuid());

    public string Source => $"host=database-of-{name}.test user=bayou dbname=bayou";

    /// <summary>Null while it works.</summary>
    public DatabaseFault? Fault { get; private set; }

    /// <summary>Called when an outage ends.</summary>
    public Action? Recovered { get; set; }

    public void Fail(DatabaseFault fault) => (Fault, _aim) = (fault, null);

    public Task FailAtRareWriteAsync(DatabaseFault fault)
    {
        _aim = (fault, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        return _aim.Value.Begun.Task;
    }

    public void Recover()
    {
        (Fault, _aim) = (null, null);
        Recovered?.Invoke();
    }

    public bool Holds(ReadOnlyMemory<byte> bytes) => Tables.Batches.Any(row => row.Data.AsSpan().IndexOf(bytes.Span) >= 0);

    /// <summary>Counts a transaction that has just been sent, which may begin an outage.</summary>
    public void Notice(StoreBatch batch)
    {
        var mixture = string.Join(' ', batch.Entries.Where(static row => !row.Entry.Data.IsEmpty)
            .Select(static row => row.Entry.Data.Span[0] * (row.Group == GroupId.Metadata ? -1 : 1)).Distinct().Order());
        var count = _mixtures[mixture] = _mixtures.GetValueOrDefault(mixture) + 1;
        if (_aim is var (fault, begun) && Random.Chance(Math.Pow(2.0 / (count + 1), 2)))
        {
            Fail(fault);
            stage.Tell(begun.SetResult);
        }
    }
}
