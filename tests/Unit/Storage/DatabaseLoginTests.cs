using System.Net;
using System.Net.Sockets;
using Bayou.Storage.Postgres;
using Xunit;

namespace Bayou.Unit.Storage;

/// <summary>The certificate of the login is missing, as while it is being renewed. That must end neither a server nor its standby.</summary>
public sealed class DatabaseLoginTests : IDisposable
{
    private readonly TcpListener _database = new(IPAddress.Loopback, 0);
    private readonly PostgresStoreOptions _options;

    public DatabaseLoginTests()
    {
        _database.Start();
        var (port, missing) = (((IPEndPoint)_database.LocalEndpoint).Port, Path.Combine(AppContext.BaseDirectory, "missing"));
        var login = $"Username=u;GSS Encryption Mode=Disable;SSL Mode=Require;SSL Certificate={missing}.crt;SSL Key={missing}.key";
        _options = new() { ConnectionString = $"Host=127.0.0.1;Port={port};{login}", Server = "a" };
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _database.Dispose();

    [Fact]
    public async Task Standby_GoesOnWatching_AndSaysWhy()
    {
        var lines = new List<string>();
        using var watch = new StoreWatch(_options, TimeProvider.System, lines.Add);

        // The first failure is not reported.
        for (var tries = 0; tries < 2; tries++)
        {
            var asking = watch.IsFreeAsync(Cancellation);
            using var connection = await AgreeToTlsAsync();
            Assert.False(await asking);
        }

        Assert.Contains("The login cannot be prepared", Assert.Single(lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Owner_TakesTheDatabaseForAway()
    {
        await using var database = PostgresStore.Connect(_options);
        var opening = Task.Run(database.LogIn, Cancellation);
        using var connection = await AgreeToTlsAsync();

        Assert.True(DatabaseAwayException.IsCauseOf(await Assert.ThrowsAnyAsync<Exception>(() => opening)));
    }

    private async Task<Socket> AgreeToTlsAsync()
    {
        var connection = await _database.AcceptSocketAsync(Cancellation);
        await connection.ReceiveAsync(new byte[8], Cancellation);
        await connection.SendAsync("S"u8.ToArray(), Cancellation);
        return connection;
    }
}
