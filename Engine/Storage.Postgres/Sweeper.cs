using Bayou.Records;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Removes rows that no checkpoint needs any more: applied entries, trimmed messages, deleted groups. It follows the last checkpoint, whichever server owns the
/// store by now, so it needs no fence. It runs in the background and no caller waits for it: what it does not get to is removed after the next checkpoint.
/// </summary>
internal sealed class Sweeper(NpgsqlDataSource database) : IDisposable
{
    /// <summary>Groups swept at a time.</summary>
    private const int MaxGroups = 200;

    /// <summary>Rows of a group deleted at a time; more would delay other work and the shutdown.</summary>
    private const int MaxRows = 1000;

    private static readonly string Applied = $"""
        DELETE FROM Entry WHERE GroupId = $1 AND LogIndex IN (
            SELECT LogIndex FROM Entry WHERE GroupId = $1 AND LogIndex <=
                (SELECT CASE WHEN IsDeleted THEN {long.MaxValue} ELSE AppliedIndex END FROM ReplicatedGroup WHERE GroupId = $1)
            ORDER BY LogIndex LIMIT {MaxRows})
        """;

    private static readonly string Trimmed = $"""
        DELETE FROM MessageBatch WHERE GroupId = $1 AND LastSequence IN (
            SELECT LastSequence FROM MessageBatch WHERE GroupId = $1 AND LastSequence <
                (SELECT CASE WHEN IsDeleted THEN {long.MaxValue} WHEN KeptSequence > 0 THEN KeptSequence ELSE FirstSequence END
                    FROM ReplicatedGroup WHERE GroupId = $1)
            ORDER BY LastSequence LIMIT {MaxRows})
        """;

    private const string Deleted = """
        DELETE FROM ReplicatedGroup WHERE GroupId = $1 AND IsDeleted
            AND NOT EXISTS (SELECT FROM Entry WHERE GroupId = $1) AND NOT EXISTS (SELECT FROM MessageBatch WHERE GroupId = $1)
        """;

    private static readonly TimeSpan LongestStop = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<GroupId> _groups = [];
    private Task _running = Task.CompletedTask;
    private volatile bool _isStopping;

    /// <summary>Notes groups that may have such rows.</summary>
    public void Note(IEnumerable<GroupId> groups)
    {
        lock (_gate)
        {
            _groups.UnionWith(groups);
        }
    }

    /// <summary>Starts a sweep, unless one is running.</summary>
    public void Start()
    {
        if (_running.IsCompleted)
        {
            _running = Task.Run(Run);
        }
    }

    public void Dispose()
    {
        _isStopping = true;
        _running.Wait(LongestStop);
    }

    private void Run()
    {
        try
        {
            while (!_isStopping && Take() is { Length: > 0 } groups)
            {
                while (!_isStopping && Remove(groups) >= MaxRows)
                {
                }
            }
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception) || _isStopping)
        {
            // The leftover rows do no harm. Those of a group in use are removed with its next checkpoint, others at the next start.
        }
    }

    private GroupId[] Take()
    {
        lock (_gate)
        {
            GroupId[] taken = [.. _groups.Take(MaxGroups)];
            _groups.ExceptWith(taken);
            return taken;
        }
    }

    private int Remove(GroupId[] groups)
    {
        using var connection = database.OpenConnection();
        using var batch = new NpgsqlBatch(connection);
        foreach (var statement in (string[])[Applied, Trimmed, Deleted])
        {
            foreach (var group in groups)
            {
                batch.BatchCommands.Add(new Statement(statement, (long)group.Value).ToCommand());
            }
        }

        return batch.ExecuteNonQuery();
    }
}
