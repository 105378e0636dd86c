using Bayou.Gateway.Logins.Operators;
using Microsoft.Extensions.Logging;
using NATS.NKeys;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Fetches an account from elsewhere when it is needed and is unknown here or has expired. After an answer, whatever it is, the account is not asked for during
/// a second.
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
        await search.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Counted from the end: the login that has waited is judged again now, and would otherwise begin the next search, for ever.
        await Task.Delay(Pause, time);
        lock (_gate)
        {
            _fetches.Remove(account);
        }
    }

    /// <summary>Asks for each exporter once, and for all at a time: one that exists nowhere can take the whole timeout, and a login has little more.</summary>
    private async Task FetchAllAsync(string account, bool isRepeated)
    {
        var level = isRepeated ? LogLevel.Debug : LogLevel.Warning;
        var (found, asked) = (new List<SignedAccount>(), new HashSet<string>([account], StringComparer.Ordinal));
        for (List<Task<SignedAccount?>> open = [TryFetchAsync(account, level)]; open.Count > 0;)
        {
            var answer = await Task.WhenAny(open);
            open.Remove(answer);
            if (await answer is { } added)
            {
                found.Add(added);
                open.AddRange(added.Claims.Imports.Select(static import => import.Account)
                    .Where(name => store.Accounts.Find(name) is null && asked.Add(name)).Select(name => TryFetchAsync(name, level)));
            }
        }

        if (found.Count > 0)
        {
            await TakeAsync(found);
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

            if (store.Merge(all, areFetched: true) is { } problem)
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
