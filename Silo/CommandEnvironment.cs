using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Postgres;
using Bayou.Records.Network;
using Bayou.Silo.Administration;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.StoreCommands;

namespace Bayou.Silo;

/// <summary>Time, network, files and stores of the commands for backups, restores and the monitoring port, so that a simulation can replace them.</summary>
internal sealed record CommandEnvironment
{
    public required TimeProvider Time { get; init; }

    /// <summary>Makes the handler that carries requests to a monitoring port.</summary>
    public required Func<HttpMessageHandler> CreateHttpHandler { get; init; }

    public required IBackupFiles Files { get; init; }

    /// <summary>Creates the store for a restore; throws <see cref="IOException"/> if there is one.</summary>
    public required Func<ServerOptions, Task<IImportTarget>> CreateStore { get; init; }

    /// <summary>Gives the variables and files from which a server's configuration is read.</summary>
    public Func<ConfigurationEnvironment> Configuration { get; init; } = static () => new();

    /// <summary>Whether Ctrl+C and SIGTERM cancel the command.</summary>
    public bool HeedsSignals { get; init; }

    /// <summary>Reads the answer to a question; null where no person has typed the command, and nothing is asked.</summary>
    public Func<CancellationToken, Task<string?>>? ReadTypedLine { get; init; }

    /// <summary>Wraps a stream that other work fills, for a reader that blocks until there are bytes.</summary>
    public Func<Stream, Stream> ForBlockingReads { get; init; } = static stream => stream;

    /// <summary>Orleans' serializers, where many restores share them; null to build them for each.</summary>
    public IServiceProvider? Serializers { get; init; }

    /// <summary>This process's clock, network, files and signals.</summary>
    public static CommandEnvironment OfProcess() => new()
    {
        Time = TimeProvider.System,
        CreateHttpHandler = static () => MonitoringPortConnection.CreateHandler(SystemNetwork.Instance),
        Files = new LocalBackupFiles(),
        CreateStore = ImportTargets.CreateAsync,
        Configuration = static () => ConfigurationEnvironment.OfProcess() with { Databases = PostgresDriver.Instance },
        HeedsSignals = true,
    };
}
