using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>NATS Streaming lives in one account, so its users import its subjects into the others.</summary>
[Trait("Stage", "extended")]
public sealed class ImportedStreamingTests
{
    [Fact]
    public async Task Account_that_imports_streaming_uses_the_channels_of_the_exporter_alone()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("accounts.conf");
        await ConfigureAsync("""
            { service: { account: STAN, subject: "_STAN.>" } }
            { service: { account: STAN, subject: "_INBOX.>" } }
            { stream: { account: STAN, subject: "_INBOX.>" } }
            """);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        await using var inside = await NatsConnection.ConnectAsync(server.Port, user: "stan");
        await using var outside = await NatsConnection.ConnectAsync(server.Port, user: "app");
        var (owner, guest) = (await StanClient.ConnectAsync(inside), await StanClient.ConnectAsync(outside));
        var atOwner = await owner.SubscribeAsync("orders");
        var atGuest = await guest.SubscribeAsync("orders", static request => (request.MaxInFlight, request.AckWaitInSecs) = (1, 600));

        await guest.PublishAsync("orders", 1, 2);

        Assert.Equal([1UL, 2UL], (await atOwner.TakeAndAckAsync(2)).Select(static message => message.Sequence));
        Assert.Equal(1UL, (await atGuest.TakeAndAckAsync(1))[0].Sequence);
        Assert.Equal(2UL, (await atGuest.TakeAndAckAsync(1))[0].Sequence);

        // The server would publish there in the exporter's account, with all rights.
        Assert.NotEmpty((await guest.TrySubscribeAsync("orders", static request => request.Inbox = "not.exported")).Response.Error);
        Assert.NotEmpty((await StanClient.TryConnectAsync(outside, "other", static request => request.HeartbeatInbox = "not.exported")).Response.Error);

        await ConfigureAsync("");
        server.Reload();
        await server.WaitForLogAsync("Reloaded server configuration");
        var alone = await StanClient.ConnectAsync(outside);
        var own = await alone.SubscribeAsync("orders");
        await alone.PublishAsync("orders", "own");
        Assert.Equal(1UL, (await own.TakeAndAckAsync(1))[0].Sequence);

        Task ConfigureAsync(string imports) => File.WriteAllTextAsync(file, $$"""
            accounts {
              STAN { users: [ { user: stan, password: stan } ], exports: [ { service: "_STAN.>" }, { service: "_INBOX.>" }, { stream: "_INBOX.>" } ] }
              APP { users: [ { user: app, password: app } ], imports: [ {{imports}} ] }
            }
            """, TestContext.Current.CancellationToken);
    }
}
