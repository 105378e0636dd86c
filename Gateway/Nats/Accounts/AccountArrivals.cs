using System.Collections.Concurrent;

namespace Bayou.Gateway.Accounts;

/// <summary>Tracks which accounts are in use here, so that the server does no work for accounts that are unused or deleted. Any thread.</summary>
internal sealed class AccountArrivals
{
    /// <summary>The accounts in use, each with the actions to run when it is deleted.</summary>
    private readonly ConcurrentDictionary<Account, List<Action>> _arrived = new();
    private readonly List<Func<Account, Action>> _greetings = [];
    private readonly Lock _gate = new();

    /// <summary>
    /// Calls <paramref name="greet"/> once for each account: at once for accounts already in use, otherwise before the account's first client can do anything.
    /// The action that it returns is called when the account is deleted. Neither may block or throw.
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

    /// <summary>Marks an account as in use, because a client has joined it or another account imports its services.</summary>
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

    /// <summary>Runs the clean-up actions of a deleted account. If the account comes back, it is greeted again.</summary>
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
