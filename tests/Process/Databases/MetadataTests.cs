using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>A server of a cluster that keeps its membership and its clients' sessions in PostgreSQL.</summary>
[Trait("Stage", "extended")]
public sealed class MetadataTests
{
    [Fact]
    public async Task Clients_can_connect_once_a_database_that_only_read_takes_writes_again()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            http: 127.0.0.1:{{launch.MonitoringPort}}
            cluster { name: here, listen: 127.0.0.1:{{FreePort.Find()}} }
            streaming { dir: data, cluster { node_id: a, bootstrap: true } }
            bayou { metadata: postgres, postgres: "{{database.ConnectionString}};Username=keeper" }
            """, TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(launch);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);

        await database.ExecuteAsync("ALTER ROLE keeper SET default_transaction_read_only = on");
        await database.ExecuteAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'keeper'");
        await server.WaitForLogAsync("PostgreSQL unreachable: it only reads");
        await database.ExecuteAsync("ALTER ROLE keeper SET default_transaction_read_only = off");
        await server.WaitForLogAsync("PostgreSQL reachable again");
        await StanClient.ConnectAsync(connection);
    }
}
