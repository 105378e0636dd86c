using System.Net.Sockets;
using Bayou.Hosting.Silos;
using Bayou.Storage.Postgres;
using Npgsql;
using Xunit;

namespace Bayou.Unit.Storage;

public sealed class DatabaseAwayTests
{
    [Fact]
    public void StartOfASilo_KnowsTheDatabaseAmongItsCauses()
    {
        var refused = new SocketException((int)SocketError.ConnectionRefused);
        Assert.True(SiloHost.IsOfDatabase(new AggregateException(new NpgsqlException("Failed to connect", refused))));
        Assert.False(SiloHost.IsOfDatabase(new AggregateException(refused)));
    }

    [Theory]
    [InlineData("08P01", "server login has been failing, cached error: connection refused (server_login_retry)")]
    [InlineData("08P01", "query_wait_timeout")]
    [InlineData("08P01", "client_login_timeout (server down)")]
    [InlineData("08006", "server closed the connection")]
    [InlineData("25006", "cannot execute UPDATE in a read-only transaction")]
    [InlineData("25P03", "terminating connection due to idle-in-transaction timeout")]
    [InlineData("25P04", "terminating connection due to transaction timeout")]
    [InlineData("28000", "role \"bayou\" is not permitted to log in")]
    [InlineData("28P01", "password authentication failed")]
    [InlineData("3D000", "database \"bayou\" does not exist")]
    [InlineData("42501", "permission denied for table owner")]
    [InlineData("42P01", "relation \"entry\" does not exist")]
    [InlineData("53100", "could not extend file")]
    [InlineData("57P01", "terminating connection due to administrator command")]
    [InlineData("57P03", "the database system is starting up")]
    [InlineData("58000", "could not access the server configuration file")]
    public void WhatPassesBy_MakesTheServerWait(string state, string message)
    {
        var severity = state is "25P03" or "25P04" ? "FATAL" : "ERROR";
        Assert.True(DatabaseAwayException.IsCauseOf(new PostgresException(message, severity, severity, state)));
    }

    [Theory]
    [InlineData("23505", "duplicate key value violates unique constraint")]
    [InlineData("42703", "column \"data\" does not exist")]
    public void WhatStays_EndsIt(string state, string message) =>
        Assert.False(DatabaseAwayException.IsCauseOf(new PostgresException(message, "ERROR", "ERROR", state)));

    [Fact]
    public void BrokenConnection_MakesTheServerWait()
    {
        Assert.True(DatabaseAwayException.IsCauseOf(new NpgsqlException("Exception while reading from stream", new IOException())));
        Assert.True(DatabaseAwayException.IsCauseOf(new SocketException((int)SocketError.ConnectionRefused)));
        Assert.True(DatabaseAwayException.IsCauseOf(new TimeoutException()));
    }
}
