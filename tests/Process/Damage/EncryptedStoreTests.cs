using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Damage;

/// <summary>Encryption at rest: row S6.</summary>
[Trait("Features", "S6")]
public sealed class EncryptedStoreTests
{
    private const string Channel = "secrets";
    private const string Plain = "nobody is to read this on the disk";

    [Fact]
    public async Task S6_Disk_does_not_show_what_was_published_and_clients_get_it_after_a_restart()
    {
        using var directory = new TemporaryDirectory();
        var launch = Launch(directory, "-encryption_key", "right");
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            await PublishAsync(server, 1, 50);
            await server.KillAsync();
        }

        Assert.False(await ShowsAsync(directory, Plain));
        Assert.True(await ShowsAsync(directory, Channel));
        await using var again = await ServerProcess.StartAsync(launch);
        await AssertPublishedAsync(again, 50);
        await again.StopAsync();
        Assert.False(await ShowsAsync(directory, Plain));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Disk_and_backup_do_not_show_headers_and_clients_get_them_after_a_restart()
    {
        const string Headers = $"NATS/1.0\r\nNats-Msg-Id: 1\r\nPatient: {Plain}\r\n\r\n";
        using var directory = new TemporaryDirectory();
        var launch = Launch(directory, "-js", "-encryption_key", "right");
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            await connection.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","allow_direct":true}""");
            await connection.AskJetStreamAsync("STREAM.CREATE.COPY", """{"name":"COPY","sources":[{"name":"S"}]}""");
            var inbox = connection.Subscribe(UniqueName.Inbox());
            connection.Send(Operations.PublishWithHeaders("S " + inbox.Subject, Headers, "x"u8));
            await inbox.NextAsync();
            await server.AdministerAsync("backup " + directory.File("backup"));
            await server.KillAsync();
        }

        Assert.False(await ShowsAsync(directory, Plain));
        await using var again = await ServerProcess.StartAsync(launch);
        await using var reader = await NatsConnection.ConnectAsync(again.Port);
        var stored = await reader.AskJetStreamAsync("STREAM.MSG.GET.S", """{"seq":1}""");
        Assert.Equal(Headers, System.Text.Encoding.UTF8.GetString(stored.GetProperty("message").GetProperty("hdrs").GetBytesFromBase64()));
        Assert.Contains($"Patient: {Plain}\r\n", (await reader.RequestAsync("$JS.API.DIRECT.GET.S.S", [])).Headers, StringComparison.Ordinal);
        var pushed = reader.Subscribe("copies");
        await reader.AskJetStreamAsync("CONSUMER.CREATE.COPY", """{"stream_name":"COPY","config":{"deliver_subject":"copies"}}""");
        Assert.StartsWith(Headers[..^2] + "Nats-Stream-Source: S 1", (await pushed.NextAsync()).Headers, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task S6_Server_without_the_right_key_does_not_start()
    {
        using var directory = new TemporaryDirectory();
        await using (var server = await ServerProcess.StartAsync(Launch(directory, "-encryption_key", "right")))
        {
            await PublishAsync(server, 1, 1);
            await server.StopAsync();
        }

        await RequireRefusedAsync(
            Launch(directory, "-encryption_key", "wrong"),
            "The messages in this store are encrypted with another key than the encryption_key that was given");
        await RequireRefusedAsync(Launch(directory), "The messages in this store are encrypted, and there is no encryption_key");
        await using var again = await ServerProcess.StartAsync(Launch(directory, "-encryption_key", "right"));
        await AssertPublishedAsync(again, 1);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task S6_Encryption_is_switched_on_for_what_comes_from_then_on_with_either_cipher()
    {
        using var directory = new TemporaryDirectory();
        var published = 0;
        foreach (var flags in (string[][])[[], ["-encryption_key", "k", "-encryption_cipher", "AES"], ["-encryption_key", "k", "-encryption_cipher", "CHACHA"]])
        {
            await using var server = await ServerProcess.StartAsync(Launch(directory, flags));
            await PublishAsync(server, published + 1, published + 10);
            published += 10;
            await AssertPublishedAsync(server, published);
            await server.StopAsync();
        }
    }

    private static async Task RequireRefusedAsync(ServerLaunch launch, string reason)
    {
        await using var refused = ServerProcess.Begin(launch);
        Assert.Equal(1, await refused.ExitAsync());
        Assert.Contains(reason, refused.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", refused.Log, StringComparison.Ordinal);
    }

    private static ServerLaunch Launch(TemporaryDirectory directory, params string[] flags) => new() { Directory = directory.Path, Flags = flags };

    private static string TextOf(int number) => $"{Plain}: {number}";

    private static async Task PublishAsync(ServerProcess server, int first, int last)
    {
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        for (var i = first; i <= last; i++)
        {
            await client.PublishAsync(Channel, TextOf(i));
        }

        await client.CloseAsync();
    }

    private static async Task AssertPublishedAsync(ServerProcess server, int count)
    {
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        var messages = await (await client.SubscribeAsync(Channel)).TakeAndAckAsync(count);
        Assert.Equal(Enumerable.Range(1, count).Select(TextOf), messages.Select(static message => message.Data.ToStringUtf8()));
        await client.CloseAsync();
    }

    private static async Task<bool> ShowsAsync(TemporaryDirectory directory, string text)
    {
        foreach (var file in Directory.EnumerateFiles(directory.Path, "*", SearchOption.AllDirectories))
        {
            var bytes = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
            if (bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(text)) >= 0)
            {
                return true;
            }
        }

        return false;
    }
}
