using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Removes rows that no checkpoint needs any more: applied entries, trimmed messages, deleted groups. It follows the last checkpoint, whichever server owns the
/// store by now, so it needs no fence. It runs in the background and no caller waits for it: what it does not get to is removed after the next checkpoint.
/// </summary>
internal sealed class Sweeper(IStoreDatabase database, IStoreThreads threads, Action<string> log) : IDisposable
{
    /// <summary>Groups swept at a time.</summary>
    private const int MaxGroups = 200;

    /// <summary>Rows of a group deleted at a time; more would delay other work and the shutdown.</summary>
    private const int MaxRows = 1000;

    private static readonly TimeSpan LongestStop = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<GroupId> _groups = [];
    private volatile bool _isRunning;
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
        if (!_isRunning)
        {
            _isRunning = true;
            threads.Start("sweeper", Run);
        }
    }

    public void Dispose()
    {
        _isStopping = true;
        threads.Wait(() => !_isRunning, LongestStop);
    }

    private void Run()
    {
        try
        {
            while (!_isStopping && Take() is { Length: > 0 } groups)
            {
                while (!_isStopping && database.Sweep(groups, MaxRows) >= MaxRows)
                {
                }
            }
        }
        catch (Exception exception) when (DatabaseAwayException.IsCauseOf(exception) || _isStopping)
        {
            // The leftover rows do no harm. Those of a group in use are removed with its next checkpoint, others at the next start.
        }
        catch (Exception exception)
        {
            log($"Rows that are no longer needed cannot be removed from the database: {exception.Message}");
        }
        finally
        {
            _isRunning = false;
            threads.Wake();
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
}
