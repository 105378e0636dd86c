using System.Globalization;
using System.Net;

namespace Bayou.TestKit;

/// <summary>A PostgreSQL server of the test's own, on a free port. It refuses to run as root, so root has another user start it.</summary>
public sealed class PostgresServer : IAsyncDisposable
{
    private const string Superuser = "postgres";

    private readonly TemporaryDirectory _directory = new();
    private readonly IPAddress _address;
    private string _data;

    private PostgresServer(IPAddress address) => (_address, _data) = (address, _directory.File("data"));

    /// <summary>Whether its programs are installed.</summary>
    public static bool IsInstalled => Binaries is not null && (Environment.UserName != "root" || Programs.Have("runuser"));

    public int Port { get; private init; } = FreePort.Find();

    /// <summary>Command that runs the server in another network.</summary>
    private IReadOnlyList<string> Wrapper { get; init; } = [];

    /// <summary>Connection string for .NET clients.</summary>
    public string ConnectionString =>
        string.Create(CultureInfo.InvariantCulture, $"Host={_address};Port={Port};Username={Superuser};Password=secret;Database={Superuser}");

    private static string? Binaries { get; } = Directory.Exists("/usr/lib/postgresql")
        ? Directory.EnumerateDirectories("/usr/lib/postgresql").Select(static version => Path.Combine(version, "bin"))
            .FirstOrDefault(static folder => File.Exists(Path.Combine(folder, "postgres")))
        : null;

    /// <summary>Starts one on an address of this machine, by default the loopback address; every client there may use it.</summary>
    public static Task<PostgresServer> StartAsync(IPAddress? address = null) => StartAsync(new PostgresServer(address ?? IPAddress.Loopback));

    /// <summary>Starts one on a port of another network, into which <paramref name="wrapper"/> leads. Statements cannot be run from here.</summary>
    public static Task<PostgresServer> StartAsync(int port, IReadOnlyList<string> wrapper) =>
        StartAsync(new PostgresServer(IPAddress.Loopback) { Port = port, Wrapper = wrapper });

    private static async Task<PostgresServer> StartAsync(PostgresServer server)
    {
        if (Environment.UserName == "root")
        {
            await Programs.RunAsync(["chown", Superuser, server._directory.Path]);
        }

        await RunAsync("initdb", "-D", server._data, "-U", Superuser, "-A", "trust", "--no-sync");
        await File.AppendAllTextAsync(Path.Combine(server._data, "pg_hba.conf"), $"host all all {server._address}/24 trust\n");
        await server.ResumeAsync();
        return server;
    }

    /// <summary>Loads the output of <c>pg_dump</c>, without the lines for the client program, which old versions do not know.</summary>
    public async Task LoadAsync(string dump)
    {
        var script = _directory.File("dump.sql");
        await File.WriteAllLinesAsync(script, File.ReadLines(dump).Where(static line => !line.StartsWith('\\')));
        await QueryAsync("-q", "-v", "ON_ERROR_STOP=1", "-f", script);
    }

    /// <summary>Runs a statement; returns the values of its rows.</summary>
    public Task<string> ExecuteAsync(string statement) => QueryAsync("-At", "-c", statement);

    /// <summary>Changes a setting of the running server; it holds for all connections on return.</summary>
    public async Task SetAsync(string setting, string value)
    {
        await ExecuteAsync($"ALTER SYSTEM SET {setting} = '{value}'");
        await ExecuteAsync("SELECT pg_reload_conf()");

        // New sessions have the setting as soon as the others are told.
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await ExecuteAsync($"SHOW {setting}")).Trim() is var shown && shown != value)
        {
            if (timeout.IsCancellationRequested)
            {
                throw new TimeoutException($"{setting} is still \"{shown}\".");
            }
        }

        // The process for checkpoints handles what all processes share, and reads its settings first.
        await ExecuteAsync("CHECKPOINT");
    }

    /// <summary>Requires encryption and a client certificate of the same authority from now on.</summary>
    public async Task RequireEncryptionAsync(TestCertificates certificates, string name)
    {
        var (certificate, key) = (_directory.File("server.pem"), _directory.File("server-key.pem"));
        File.Copy(certificates.CertificateFile(name), certificate);
        File.Copy(certificates.CaFile, _directory.File("ca.pem"));
        string[] owner = Environment.UserName == "root" ? ["-o", Superuser] : [];
        await Programs.RunAsync(["install", "-m", "600", .. owner, certificates.KeyFile(name), key]);
        await File.WriteAllTextAsync(Path.Combine(_data, "pg_hba.conf"), $"hostssl all all {_address}/24 trust clientcert=verify-ca\n");
        await File.AppendAllTextAsync(
            Path.Combine(_data, "postgresql.conf"),
            $"ssl = on\nssl_cert_file = '{certificate}'\nssl_key_file = '{key}'\nssl_ca_file = '{_directory.File("ca.pem")}'\n");
        await StopAsync();
        await ResumeAsync();
    }

    /// <summary>Stops at once, as if the machine had failed.</summary>
    public Task StopAsync() => RunAsync("pg_ctl", "-D", _data, "-m", "immediate", "-w", "stop");

    /// <summary>Starts it again on its data.</summary>
    public Task ResumeAsync() => Programs.RunAsync(
    [
        .. Wrapper, .. CommandOf("pg_ctl"), "-D", _data, "-w", "-l", _directory.File("log"), "-o",
        $"-p {Port} -c listen_addresses={_address} -c unix_socket_directories={_directory.Path}", "start",
    ]);

    /// <summary>Makes a standby with the present data, which gets no later changes.</summary>
    public Task CopyAsync() => RunAsync(
        "pg_basebackup", "-h", $"{_address}", "-p", $"{Port}", "-U", Superuser, "-D", _directory.File("standby"), "-R", "-X", "stream", "-c", "fast");

    /// <summary>Saves the present data for <see cref="RestoreAsync"/>.</summary>
    public Task DumpAsync() => RunAsync("pg_dump", "-h", $"{_address}", "-p", $"{Port}", "-U", Superuser, "--clean", "-f", _directory.File("saved.sql"));

    /// <summary>Starts another server with the present data.</summary>
    public async Task<PostgresServer> StartCopyAsync()
    {
        await DumpAsync();
        var copy = await StartAsync(_address);
        await copy.QueryAsync("-q", "-f", _directory.File("saved.sql"));
        return copy;
    }

    /// <summary>Puts the saved data back in one transaction. Connections stay open.</summary>
    public Task RestoreAsync() => QueryAsync("-q", "-1", "-v", "ON_ERROR_STOP=1", "-f", _directory.File("saved.sql"));

    /// <summary>The same, with a rest before the commit, during which the tables are locked.</summary>
    public Task RestoreAsync(TimeSpan rest) => QueryAsync(
        "-q", "-1", "-v", "ON_ERROR_STOP=1", "-f", _directory.File("saved.sql"), "-c", $"SELECT pg_catalog.pg_sleep({(int)rest.TotalSeconds})");

    /// <summary>Counts the rows of <c>pg_stat_activity</c> that meet a condition.</summary>
    public async Task<int> CountSessionsAsync(string condition) =>
        int.Parse(await ExecuteAsync($"SELECT count(*) FROM pg_stat_activity WHERE {condition}"), CultureInfo.InvariantCulture);

    /// <summary>Puts the saved data back statement by statement, as slowly as a large dump: it rests without tables, without rows, and without keys.</summary>
    public async Task RestoreSlowlyAsync()
    {
        var script = await File.ReadAllTextAsync(_directory.File("saved.sql"));
        foreach (var step in (string[])["\nCREATE SCHEMA ", "\nCOPY bayou_store.messagebatch ", "\nCOPY bayou_store.replicatedgroup "])
        {
            script = script.Insert(script.IndexOf(step, StringComparison.Ordinal), "\nSELECT pg_sleep(1.5);");
        }

        await File.WriteAllTextAsync(_directory.File("slow.sql"), script);
        await QueryAsync("-q", "-v", "ON_ERROR_STOP=1", "-f", _directory.File("slow.sql"));
    }

    /// <summary>Replaces the server by the standby, under the same address.</summary>
    public async Task FailOverAsync()
    {
        await StopAsync();
        _data = _directory.File("standby");
        await ResumeAsync();
        await RunAsync("pg_ctl", "-D", _data, "-w", "promote");
    }

    public async ValueTask DisposeAsync()
    {
        // It may have been stopped by the test.
        await Programs.TryAsync([.. CommandOf("pg_ctl"), "-D", _data, "-m", "immediate", "-w", "stop"]);
        _directory.Dispose();
    }

    private Task<string> QueryAsync(params string[] arguments) =>
        RunAsync("psql", ["-h", $"{_address}", "-p", $"{Port}", "-U", Superuser, .. arguments]);

    /// <summary>Runs in the root folder: its user may not be allowed into the current one, and would add a warning to the output.</summary>
    private static Task<string> RunAsync(string program, params string[] arguments) => Programs.RunAsync([.. CommandOf(program), .. arguments], "/");

    private static string[] CommandOf(string program) =>
        [.. Environment.UserName == "root" ? ["runuser", "-u", Superuser, "--"] : Array.Empty<string>(), Path.Combine(Binaries!, program)];
}
