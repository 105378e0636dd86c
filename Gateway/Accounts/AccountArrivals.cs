using System.Collections.Concurrent;

namespace Bayou.Gateway.Accounts;

/// <summary>Says which accounts are used here, so that a server does nothing for tenants that never come, or were deleted. Any thread.</summary>
internal sealed class AccountArrivals
{
    /// <summary>The accounts in use, with what undoes their greetings.</summary>
    private readonly ConcurrentDictionary<Account, List<Action>> _arrived = new();
    private readonly List<Func<Account, Action>> _greetings = [];
    private readonly Lock _gate = new();

    /// <summary>
    /// Has <paramref name="greet"/> called once for each account, at once where it is used already, and else before its first client can do anything. Its
    /// result is called when the account is deleted. Neither may block or throw.
    /// </summary>
    public void Greet(Func<Account, Action> greet)
    {
        lock (_gate)
        {
            _greetings.Add(greet);
            foreach (var (account, farewells) in _arrived)
            {
                farewells.Add(greet(account));
            }
        }
    }

    /// <summary>A client has come to an account, or another account uses its services.</summary>
    public void Note(Account account)
    {
        if (_arrived.ContainsKey(account))
        {
            return;
        }

        lock (_gate)
        {
            if (!_arrived.ContainsKey(account))
            {
                _arrived[account] = _greetings.ConvertAll(greet => greet(account));
            }
        }
    }

    /// <summary>An account was deleted. If it comes back, it is greeted again.</summary>
    public void Forget(Account account)
    {
        lock (_gate)
        {
            if (_arrived.TryRemove(account, out var farewells))
            {
                farewells.ForEach(static farewell => farewell());
            }
        }
    }
}
