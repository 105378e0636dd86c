using System.Text;
using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Tenants;

/// <summary>A stream that a client of another account uses through service imports.</summary>
[Trait("Stage", "extended")]
public sealed class ImportedStreamTests
{
    [Fact]
    public async Task Publish_that_also_matches_the_import_of_the_api_gets_one_answer_and_is_stored_as_it_was_sent()
    {
        using var directory = new TemporaryDirectory();
        var configuration = directory.File("server.conf");
        await File.WriteAllTextAsync(configuration, """
            jetstream: enabled
            accounts {
              OWNER { jetstream: enabled, users: [ { user: owner, password: owner } ], exports: [ { service: "$JS.API.>" }, { service: "$KV.>" } ] }
              GUEST {
                users: [ { user: guest, password: guest } ]
                imports: [
                  { service: { account: OWNER, subject: "$JS.API.>" }, to: "p.>" }
                  { service: { account: OWNER, subject: "$KV.>" }, to: "p.$KV.>" }
                ]
              }
            }
            """, TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", configuration] });
        await using var owner = await NatsConnection.ConnectAsync(server.Port, user: "owner");
        await using var guest = await NatsConnection.ConnectAsync(server.Port, user: "guest");
        await owner.AskJetStreamAsync("STREAM.CREATE.KV_b", """{"name":"KV_b","subjects":["$KV.b.>"],"max_msg_size":5}""");

        var inbox = guest.Subscribe(UniqueName.Inbox());
        guest.Publish("p.$KV.b.key", "value"u8, inbox.Subject);
        Assert.Equal("""{"stream":"KV_b","seq":1}""", Encoding.UTF8.GetString((await inbox.NextAsync()).Payload).Replace(" ", "", StringComparison.Ordinal));
        guest.Publish("p.STREAM.MSG.GET.KV_b", """{"seq":1}"""u8, inbox.Subject);
        var stored = Encoding.UTF8.GetString((await inbox.NextAsync()).Payload);
        Assert.Contains(Convert.ToBase64String("value"u8), stored, StringComparison.Ordinal);
        Assert.DoesNotContain("hdrs", stored, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Exporter_chooses_no_subject_in_the_importers_stream_and_its_advisories_are_marked()
    {
        await using var servers = new ConfiguredServers();
        var server = await servers.StartAsync(ConfiguredServers.BayouServer, """
            accounts {
              FAR { jetstream: enabled, users: [ { user: far, password: far } ], exports: [ { stream: "NEAR.feed" }, { stream: "$JS.EVENT.>" } ] }
              NEAR {
                jetstream: enabled, users: [ { user: near, password: near } ]
                imports: [ { stream: { account: FAR, subject: "NEAR.feed" } }, { stream: { account: FAR, subject: "$JS.EVENT.ADVISORY.CONSUMER.CREATED.>" } } ]
              }
            }
            """);
        var (far, near) = (await servers.ConnectAsync(server, "far"), await servers.ConnectAsync(server, "near"));
        await near.CreateAsync("NEAR", "\"max_msgs_per_subject\":1,");
        await near.PutCopyAsync("EVENTS", "\"subjects\":[\"$JS.EVENT.ADVISORY.CONSUMER.CREATED.>\"],");
        await near.PublishAsync("NEAR.price", "mine");
        await far.PutCopyAsync("FAR", "\"subjects\":[\"NEAR.price\"],");
        await far.PublishAsync("NEAR.price", "theirs");

        await far.PutConsumerAsync("FAR", "\"deliver_subject\":\"NEAR.feed\",", acks: "none");

        await near.ExpectAsync("NEAR", "mine theirs");
        var events = await ConfiguredServers.UntilAsync(() => near.ReadAsync("EVENTS"), static stored => stored.Count > 0);
        Assert.Contains("Bayou-Published-By: client", events[0].Headers, StringComparison.Ordinal);
    }
}
