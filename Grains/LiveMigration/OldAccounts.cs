using System.Collections.Concurrent;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.LiveMigration;

/// <summary>The accounts of the old server for the time of one command, with their last lists of streams. Names of streams include the account.</summary>
/// <param name="server">Makes the connections.</param>
/// <param name="only">The stream whose account is wanted; null for all accounts.</param>
internal sealed class OldAccounts(OldServer server, string? only) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, OldConnection> _connections = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Dictionary<string, OldStream?>> _lists = new(StringComparer.Ordinal);

    /// <summary>Why the streams of an account are unknown.</summary>
    public ConcurrentDictionary<string, string> Problems { get; } = new(StringComparer.Ordinal);

    public IEnumerable<string> Names => _lists.SelectMany(static list => list.Value.Keys.Select(name => new ChannelKey(list.Key, name).ToString()));

    /// <summary>Reads the lists again. An account that has failed once is not asked again.</summary>
    public Task ListAsync() => Task.WhenAll(server.Accounts
        .Where(account => !Problems.ContainsKey(account) && (only is null || ChannelKey.Parse(only).Account == account))
        .Select(ListAsync));

    public IOldAccount Of(string stream) => _connections[ChannelKey.Parse(stream).Account].Account;

    /// <summary>The list of a stream's account; empty if that is unknown.</summary>
    public Dictionary<string, OldStream?> Beside(string stream) => _lists.GetValueOrDefault(ChannelKey.Parse(stream).Account) ?? [];

    public OldStream? Find(string stream) => Beside(stream).GetValueOrDefault(ChannelKey.Parse(stream).Name);

    /// <summary>Why it is unknown what a stream holds there; null if that is known, or if there is no such stream.</summary>
    public string? FindProblem(string stream) => ChannelKey.Parse(stream) switch
    {
        var key when !server.Accounts.Contains(key.Account) => "this server is not configured to copy its account",
        var key when Problems.ContainsKey(key.Account) => "the other server cannot be asked",
        var key => Beside(stream).TryGetValue(key.Name, out var old) && old is null ? "it does not answer on the other server" : null,
    };

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections.Values)
        {
            await connection.DisposeAsync();
        }
    }

    private async Task ListAsync(string account)
    {
        try
        {
            var connection = _connections.GetValueOrDefault(account) ?? (_connections[account] = await server.ConnectAsync(account, CancellationToken.None));
            _lists[account] = await connection.Account.ListAsync(CancellationToken.None);
        }
        catch (Exception exception) when (OldServer.IsTrouble(exception))
        {
            _lists.TryRemove(account, out _);
            Problems[account] = exception.Message;
        }
    }
}
