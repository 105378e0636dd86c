using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Tells the operator why a database cannot be used, each reason once, and when it can be used again. The first failure is not reported: often it is a broken
/// connection that is reopened at once, and if it is more than that, the next try reports it.
/// </summary>
/// <param name="lost">Called with the reason of an outage.</param>
/// <param name="found">Called when the outage is over.</param>
public sealed class DatabaseOutage(Action<string> lost, Action found)
{
    private readonly HashSet<string> _reasons = new(StringComparer.Ordinal);
    private bool _hasBegun;

    /// <summary>Records a failure to use the database.</summary>
    public void Note(Exception failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        if (!_hasBegun)
        {
            _hasBegun = true;
            return;
        }

        // Reasons are compared by kind, since the text of one reason may differ from try to try.
        if (_reasons.Add((failure as PostgresException)?.SqlState ?? (failure.InnerException ?? failure).GetType().Name))
        {
            lost(failure.Message);
        }
    }

    /// <summary>Records that the database was used successfully.</summary>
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
