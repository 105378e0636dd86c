using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>Sessions of NATS Streaming whose clients are at a server that passes their requests on.</summary>
public sealed class SessionOwnerTests
{
    private const string Users = """
        authorization { users: [
          { user: ann, password: ann }
          { user: bob, password: bob, permissions { publish { deny: secret } } }
          { user: eve, password: eve, permissions { publish { deny: secret } } }
        ] }
        """;

    [Theory]
    [InlineData("cluster", "_STAN.discover")]
    [InlineData("gateway", "find")]
    [Trait("Stage", "extended")]
    public async Task Session_belongs_to_its_user_also_through_another_server(string block, string discover)
    {
        using var directory = new TemporaryDirectory();
        int[] ports = [FreePort.Find(), FreePort.Find()];
        var starting = (StartAsync(0, StanClient.Cluster), StartAsync(1, "other"));
        await using var serving = await starting.Item1;
        await using var passing = await starting.Item2;
        await using var ann = await NatsConnection.ConnectAsync(passing.Port, user: "ann");
        await using var bob = await NatsConnection.ConnectAsync(passing.Port, user: "bob");
        await using var eve = await NatsConnection.ConnectAsync(passing.Port, user: "eve");
        await using var local = await NatsConnection.ConnectAsync(serving.Port, user: "eve");
        var subject = $"{discover}.{StanClient.Cluster}";
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        foreach (var connection in new[] { ann, bob, eve })
        {
            while (!await IsAnsweredAsync(connection, subject))
            {
                await Task.Delay(Timeouts.Silence / 40, timeout.Token);
            }
        }

        foreach (var (owner, id) in new[] { (ann, "first"), (bob, "second") })
        {
            var connect = new ConnectRequest { ClientId = id, HeartbeatInbox = UniqueName.Inbox() };
            var session = ConnectResponse.Parser.ParseFrom((await owner.RequestAsync(subject, connect.ToByteArray())).Payload);
            Assert.Equal("", session.Error);

            // The second publish finds its session remembered, as the next one would.
            Assert.Equal(("", ""), (await PublishAsync(owner), await PublishAsync(owner)));
            Assert.Equal("stan: invalid publish request", await PublishAsync(eve));
            Assert.Equal(("stan: unknown clientID", "stan: unknown clientID"), (await CloseAsync(eve), await CloseAsync(local)));
            Assert.Equal("", await CloseAsync(owner));

            async Task<string> PublishAsync(NatsConnection sender)
            {
                var message = new PubMsg { ClientId = id, Guid = UniqueName.Next("guid"), Subject = "orders" };
                return PubAck.Parser.ParseFrom((await sender.RequestAsync(session.PubPrefix + ".orders", message.ToByteArray())).Payload).Error;
            }

            async Task<string> CloseAsync(NatsConnection sender) => CloseResponse.Parser.ParseFrom(
                (await sender.RequestAsync(session.CloseRequests, new CloseRequest { ClientId = id }.ToByteArray())).Payload).Error;
        }

        Task<ServerProcess> StartAsync(int number, string id)
        {
            var file = directory.File($"{number}.conf");
            var peers = block == "cluster"
                ? $"name: east, routes: [ \"nats://127.0.0.1:{ports[1 - number]}\" ]"
                : $"name: r{number}, gateways: [ {{ name: r{1 - number}, url: \"nats://127.0.0.1:{ports[1 - number]}\" }} ]";
            File.WriteAllText(file, $$"""
                {{Users}}
                streaming { id: {{id}}, store: memory, discover_prefix: {{discover}} }
                {{block}} { listen: "127.0.0.1:{{ports[number]}}", {{peers}} }
                """);
            return ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File($"{number}"), Flags = ["-c", file] });
        }
    }

    /// <summary>Whether a request gets to the other server, and its answer back. Each direction may have a connection of its own.</summary>
    private static async Task<bool> IsAnsweredAsync(NatsConnection connection, string subject)
    {
        var answer = connection.RequestAsync(subject, [], Timeouts.Silence);
        await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return answer.IsCompletedSuccessfully && !(await answer).IsNoResponders;
    }
}
