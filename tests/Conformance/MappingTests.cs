using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance;

/// <summary>A mapping redirects the messages of clients, and not what the server says itself.</summary>
public sealed class MappingTests
{
    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task NoResponders_ReachesAMappedReplySubject(ServerKind kind)
    {
        await using var server = await ReloadingServer.StartAsync(kind, "mappings { answers: elsewhere }");
        await using var client = await NatsConnection.ConnectAsync(server.Port);
        var answers = client.Subscribe("answers");

        client.Publish("unheard", [], answers.Subject);

        Assert.True((await answers.NextAsync()).IsNoResponders);
    }
}
