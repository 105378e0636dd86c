namespace Bayou.Gateway.Accounts;

/// <summary>Source from which this server fetches accounts on demand.</summary>
internal interface IAccountSource
{
    /// <summary>Looks for an account. False where that is of no use now, as it was done a moment ago.</summary>
    /// <param name="account">The account.</param>
    /// <param name="search">Completes when it is known, or cannot be found.</param>
    bool TryFetch(string account, out Task search);
}
