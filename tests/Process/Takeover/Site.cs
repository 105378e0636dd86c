using System.Globalization;
using System.Security.Cryptography;
using Bayou.TestKit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>One server's directory and configuration file, on which nats-server and Bayou run in turn.</summary>
internal sealed class Site : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly ServerLaunch _launch;

    /// <param name="jetStream">Settings within the block <c>jetstream</c>.</param>
    /// <param name="more">Other settings.</param>
    public Site(string jetStream = "", string more = "")
    {
        _launch = new ServerLaunch { Directory = _directory.Path, ConfigurationFile = _directory.File("nats.conf") };
        Configure(jetStream, more);
    }

    public ServerLaunch Launch => _launch;

    public int Port => _launch.Port;

    public int MonitoringPort => _launch.MonitoringPort;

    public string Configuration => _launch.ConfigurationFile!;

    /// <summary>The <c>store_dir</c>.</summary>
    public string Store => _directory.File("data");

    public static bool IsNats29 => NatsVersion < new Version(2, 10);

    /// <summary>After an erasure, nats-server 2.10 has damaged a compressed block, and 2.11 may forget message ids when it starts.</summary>
    public static bool MishandlesErasure => NatsVersion is { Major: 2, Minor: 10 or 11 };

    public static bool KeepsJobsForSources => NatsVersion >= new Version(2, 14);

    /// <summary>The version of nats-server: Debian's, or the one that <c>BAYOU_NATS_SERVER</c> names.</summary>
    public static Version NatsVersion => field ??= Version.Parse(Programs.RunAsync([NatsServer, "-v"]).GetAwaiter().GetResult().Split(" v")[1].Split('-')[0]);

    private static string NatsServer
    {
        get
        {
            var program = Programs.NatsServer;
            Xunit.Assert.SkipWhen(program is null, "nats-server is not installed.");
            return program;
        }
    }

    public void Configure(string jetStream = "", string more = "") => File.WriteAllText(Configuration, string.Create(CultureInfo.InvariantCulture, $$"""
        listen: "127.0.0.1:{{_launch.Port}}"
        http: "127.0.0.1:{{_launch.MonitoringPort}}"
        jetstream {
          store_dir: "{{Store}}"
          {{jetStream}}
        }
        {{more}}
        """));

    public Task<ServerProcess> StartNatsServerAsync() => ServerProcess.StartAsync(_launch with { Program = NatsServer, IsStreaming = false });

    public Task<ServerProcess> StartBayouAsync() => ServerProcess.StartAsync(_launch);

    public ServerProcess BeginBayou() => ServerProcess.Begin(_launch);

    /// <summary>A file of a stream in the account of a server without accounts.</summary>
    public string FileOf(string stream, string path) => Path.Combine(Store, "jetstream", "$G", "streams", stream, path);

    /// <summary>Each of nats-server's files with its time and the hash of its content.</summary>
    public List<string> ListNatsFiles() =>
    [
        .. Directory.EnumerateFiles(Path.Combine(Store, "jetstream"), "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(static file => $"{file} {File.GetLastWriteTimeUtc(file):O} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"),
    ];

    public void Dispose() => _directory.Dispose();
}
