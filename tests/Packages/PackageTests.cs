using System.Diagnostics;
using Bayou.TestKit;
using Xunit;

namespace Bayou.PackageTests;

/// <summary>The packages as users have them, away from the sources.</summary>
[Collection(PackageFolder.Sources)]
[Trait("Stage", "long")]
public sealed class PackageTests(PackageFolder packages) : IClassFixture<PackageFolder>
{
    [Fact]
    public async Task Tool_is_a_server_and_finds_its_messages_after_a_kill()
    {
        var folder = packages.Create("tool");
        await PackageFolder.RunAsync(folder, "tool", "install", "Bayou", "--tool-path", "bin", "--version", packages.Version);
        var bayou = Path.Combine(folder, "bin", "bayou");
        await using var killed = await ServerProcess.StartAsync(new ServerLaunch { Program = bayou, Directory = Path.Combine(folder, "data") });
        string[] server = ["--server", $"nats://127.0.0.1:{killed.Port}"];
        await Programs.RunAsync([bayou, "pub", "--channel", "orders", "one coffee", .. server]);
        await killed.KillAsync();
        await using var again = await killed.StartAgainAsync();
        Assert.Contains("one coffee", await Programs.RunAsync([bayou, "sub", "--channel", "orders", "--from-start", "--count", "1", .. server]));
    }

    [Fact]
    public async Task Test_project_has_a_server_in_one_line_and_an_Aspire_application_too()
    {
        var program = await packages.CreateProjectAsync(
            "Orders.Tests",
            """
            using Aspire.Hosting;
            using Bayou.Client;
            using Bayou.Testing;
            using NATS.Client.Core;
            using Xunit;

            public sealed class OrderTests
            {
                private static CancellationToken Token => TestContext.Current.CancellationToken;

                [Fact]
                public async Task Order_is_kept()
                {
                    await using var server = await BayouTestServer.StartAsync();
                    await using var nats = new NatsConnection(server.ClientOptions);
                    await using var channels = await ChannelConnection.OpenAsync(nats, cancellationToken: Token);
                    await channels.PublishAsync("orders", "one coffee", cancellationToken: Token);
                    Assert.True(await channels.ExistsAsync("orders", Token));
                }

                [Fact]
                public void Server_is_a_resource_of_an_Aspire_application()
                {
                    var messaging = DistributedApplication.CreateBuilder().AddBayou("messaging").Resource;
                    Assert.Contains("messaging.bindings.nats", messaging.ConnectionStringExpression.ValueExpression);
                }
            }
            """,
            "Bayou.Aspire",
            "Bayou.Testing",
            "Bayou.Client",
            "xunit.v3.mtp-v2 4.0.2");
        Assert.Contains("Failed: 0", await Programs.RunAsync([program]), StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Embedding_sample_with_a_dashboard_finds_its_message_after_a_restart()
    {
        var source = await File.ReadAllTextAsync(Path.Combine(PackageFolder.Repository, "samples/Embedded/Program.cs"), TestContext.Current.CancellationToken);
        source = source.Replace("builder.AddBayou(", "builder.AddBayouDashboard().AddBayou(", StringComparison.Ordinal);
        var program = await packages.CreateProjectAsync("Embedded", source, "Bayou.Hosting", "Bayou.Dashboard", "Bayou.Client", "NATS.Net 3.4.0");
        var message = await StartAndReadAsync(program);
        Assert.Equal(message, await StartAndReadAsync(program));
    }

    /// <summary>Each sample becomes a method in a file of its own, where it has its own usings and those of a new console project.</summary>
    [Fact]
    public async Task Samples_compile_as_they_are_written()
    {
        string[] files =
            [.. PackageFolder.Libraries.Select(static name => $"Libraries/{name}/README.md"), "samples/Aspire/apphost.cs", "samples/Aspire/worker.cs"];
        var folder = packages.Create("Samples");
        foreach (var (number, file) in files.Index())
        {
            var text = await File.ReadAllTextAsync(Path.Combine(PackageFolder.Repository, file), TestContext.Current.CancellationToken);
            var code = file.EndsWith(".md", StringComparison.Ordinal) ? Assert.Single(text.Split("```csharp")[1..]).Split("```")[0] : text;
            var lines = code.Split('\n').Where(static line => !line.StartsWith("#:", StringComparison.Ordinal))
                .ToLookup(static line => line.StartsWith("using ", StringComparison.Ordinal) && !line.Contains('=', StringComparison.Ordinal));

            // The SDK of an Aspire application adds this using.
            var aspire = code.Contains("DistributedApplication", StringComparison.Ordinal) ? "using Aspire.Hosting;" : "";
            await File.WriteAllLinesAsync(
                Path.Combine(folder, $"Sample{number}.cs"),
                [aspire, .. lines[true], $"static class Sample{number} {{ static async Task RunAsync(string[] args) {{", .. lines[false], "} }"],
                TestContext.Current.CancellationToken);
        }

        string[] used = [.. PackageFolder.Libraries.Select(static name => $"Bayou.{name}"), "Aspire.Hosting.Dotnet 17.0.0"];
        Assert.True(File.Exists(await packages.CreateProjectAsync("Samples", "return;", used)));
    }

    /// <summary>Starts the program, waits until it prints the first stored message, and kills it.</summary>
    private static async Task<string> StartAndReadAsync(string program)
    {
        using var process = Process.Start(new ProcessStartInfo(program)
        {
            WorkingDirectory = Path.GetDirectoryName(program),
            RedirectStandardOutput = true,
            UseShellExecute = false,
            Environment = { ["BAYOU__PORT"] = "-1", ["BAYOU__BAYOU__DASHBOARD"] = $"127.0.0.1:{FreePort.Find()}" },
        })!;
        try
        {
            using var timeout = new CancellationTokenSource(Timeouts.Long);
            while (await process.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
            {
                if (line.StartsWith("1: ", StringComparison.Ordinal))
                {
                    return line;
                }
            }

            throw new InvalidOperationException("The program has ended and shown no message.");
        }
        finally
        {
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None);
        }
    }
}
