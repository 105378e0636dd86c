using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Tells the operator why a database cannot be used, each reason once, and when it can be used again. The first failure is not reported: often it is a broken
/// connection that is reopened at once, and if it is more than that, the next try reports it.
/// </summary>
/// <param name="lost">Takes the reason.</param>
/// <param name="found">Called when it is over.</param>
public sealed class DatabaseOutage(Action<string> lost, Action found)
{
    private readonly HashSet<string> _reasons = new(StringComparer.Ordinal);
    private bool _hasBegun;

    /// <summary>Takes a failure to use the database.</summary>
    public void Note(Exception failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        if (!_hasBegun)
        {
            _hasBegun = true;
            return;
        }

        // By its kind: the words of one reason may differ from try to try.
        if (_reasons.Add((failure as PostgresException)?.SqlState ?? (failure.InnerException ?? failure).GetType().Name))
        {
            lost(failure.Message);
        }
    }

    /// <summary>Called when the database could be used.</summary>
    public void End()
    {
        _hasBegun = false;
        if (_reasons.Count > 0)
        {
            _reasons.Clear();
            found();
        }
    }
}
