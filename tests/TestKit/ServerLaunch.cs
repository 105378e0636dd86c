namespace Bayou.TestKit;

/// <summary>Settings for the start of a server.</summary>
public sealed record ServerLaunch
{
    /// <summary>Executable of the server, or of another one that logs as nats-server does.</summary>
    public string Program { get; init; } = ServerProgram.Path;

    /// <summary>Whether the server logs separately that its streaming side is ready.</summary>
    public bool IsStreaming { get; init; } = true;

    /// <summary>Data directory; with a configuration file, which names one itself, the working directory.</summary>
    public required string Directory { get; init; }

    public int Port { get; init; } = FreePort.Find();

    public int MonitoringPort { get; init; } = FreePort.Find();

    /// <summary>Configuration file, which replaces all flags.</summary>
    public string? ConfigurationFile { get; init; }

    /// <summary>Flags besides address, ports and directory.</summary>
    public IReadOnlyList<string> Flags { get; init; } = [];

    /// <summary>A program and its arguments that start the server in turn, such as a tracer.</summary>
    public IReadOnlyList<string> Wrapper { get; init; } = [];

    /// <summary>Whether its store uses no calls that only Linux has, as on other systems.</summary>
    public bool HasPortableDisk { get; init; }

    /// <summary>Called with each line that the server writes.</summary>
    public Action<string>? Logged { get; init; }

    /// <summary>The whole command line.</summary>
    public IEnumerable<string> CommandLine =>
        [.. HasPortableDisk ? ["env", "BAYOU_PORTABLE_DISK=1"] : (string[])[], .. Wrapper, Program, .. Settings, .. Flags];

    private IEnumerable<string> Settings => ConfigurationFile is { } file
        ? ["-c", file]
        : ["-a", "127.0.0.1", "-p", Port.ToString(), "-m", MonitoringPort.ToString(), "-dir", Directory];
}
