using Bayou.Gateway.Logins.Operators;
using Microsoft.Extensions.Logging;
using NATS.NKeys;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Fetches an account from elsewhere when it is needed and is unknown here or has expired. An account is asked for once a second at most, whatever the answer.
/// </summary>
/// <param name="lookup">The source of the accounts.</param>
/// <param name="store">Receives the fetched accounts.</param>
/// <param name="time">Times the pause between fetches of an account.</param>
/// <param name="logger">Logs failed fetches.</param>
internal sealed partial class AccountFetcher(IAccountLookup lookup, AccountStore store, TimeProvider time, ILogger logger) : IDisposable
{
    private const int MaxParallel = 16;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _turns = new(MaxParallel, MaxParallel);
    private readonly SemaphoreSlim _changing = new(1, 1);
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Task> _fetches = new(StringComparer.Ordinal);
    private List<SignedAccount> _found = [];

    /// <summary>Starts fetching an account and all accounts that it imports from. False if a fetch is pointless now.</summary>
    /// <param name="account">The account.</param>
    /// <param name="search">Completes when the account is known, or cannot be found.</param>
    /// <param name="isRepeated">Whether the log has a failure for this account already.</param>
    public bool TryFetch(string account, out Task search, bool isRepeated = false)
    {
        search = Task.CompletedTask;
        if (!lookup.IsOpen || UserKey.TryParse(account, PrefixByte.Account) is null)
        {
            return false;
        }

        lock (_gate)
        {
            if (_fetches.TryGetValue(account, out var last))
            {
                search = last;
                return !search.IsCompleted;
            }

            _fetches[account] = search = Task.Run(() => FetchAllAsync(account, isRepeated));
        }

        _ = ForgetAsync(account, search);
        return true;
    }

    public void Dispose()
    {
        _turns.Dispose();
        _changing.Dispose();
    }

    private async Task ForgetAsync(string account, Task search)
    {
        // Errors are ignored here: the client that awaits the search sees them.
        await Task.WhenAll(search, Task.Delay(Pause, time)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            _fetches.Remove(account);
        }
    }

    private async Task FetchAllAsync(string account, bool isRepeated)
    {
        var found = new Dictionary<string, SignedAccount>(StringComparer.Ordinal);
        var wanted = new Queue<string>([account]);
        while (wanted.TryDequeue(out var next))
        {
            if (found.ContainsKey(next) || (next != account && store.Accounts.Find(next) is not null)
                || await TryFetchAsync(next, isRepeated ? LogLevel.Debug : LogLevel.Warning) is not { } added)
            {
                continue;
            }

            found.Add(next, added);
            foreach (var import in added.Claims.Imports)
            {
                wanted.Enqueue(import.Account);
            }
        }

        if (found.Count > 0)
        {
            await TakeAsync(found.Values);
        }
    }

    /// <summary>Stores the fetched accounts in one batch with those of other waiting fetches, since an update is slow when there are many accounts.</summary>
    private async Task TakeAsync(IEnumerable<SignedAccount> accounts)
    {
        lock (_gate)
        {
            _found.AddRange(accounts);
        }

        await _changing.WaitAsync();
        try
        {
            List<SignedAccount> all;
            lock (_gate)
            {
                (all, _found) = (_found, []);
            }

            if (store.Merge(all) is { } problem)
            {
                LogNotKept(problem);
            }
        }
        finally
        {
            _changing.Release();
        }
    }

    private async Task<SignedAccount?> TryFetchAsync(string name, LogLevel level)
    {
        if (UserKey.TryParse(name, PrefixByte.Account) is null)
        {
            return null;
        }

        await _turns.WaitAsync();
        try
        {
            var text = (await lookup.FindAsync(name)).Trim();
            var known = store.Accounts.Find(name);
            if (known?.Text == text)
            {
                known.IsConfirmed = true;
                return null;
            }

            var problem = store.Accounts.Read(text, out var account) ?? (account!.Name == name ? null : "it is about another account");
            if (problem is null)
            {
                known?.IsConfirmed = true;
                return account;
            }

            LogNotFetched(level, name, problem);
        }
        catch (IOException exception)
        {
            LogNotFetched(level, name, exception.Message);
        }
        finally
        {
            _turns.Release();
        }

        return null;
    }

    [LoggerMessage(EventId = 1307, Message = "Operator mode: account {Account} could not be fetched: {Problem}")]
    private partial void LogNotFetched(LogLevel level, string account, string problem);

    [LoggerMessage(1308, LogLevel.Error, "Operator mode: accounts that were fetched could not be kept: {Problem}")]
    private partial void LogNotKept(string problem);
}

/// <summary>A source of an operator's accounts that this server does not know yet.</summary>
internal interface IAccountLookup
{
    /// <summary>Whether there is a server to ask at the moment.</summary>
    bool IsOpen { get; }

    /// <summary>Finds the JWT of an account.</summary>
    /// <exception cref="IOException">The account was not found, or the lookup failed; the message has the reason.</exception>
    Task<string> FindAsync(string account);
}
