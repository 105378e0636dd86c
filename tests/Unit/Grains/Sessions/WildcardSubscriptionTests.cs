using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Sessions;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Grains.Sessions;

public sealed class WildcardSubscriptionTests
{
    private static readonly WildcardSubscription Wildcard = new() { Pattern = "orders.*", Request = Request(), BegunAt = 5, JoinedTo = 9 };

    [Theory]
    [InlineData(5, StartPosition.NewOnly)]
    [InlineData(6, StartPosition.First)]
    public void ChannelThatCameLater_BeginsWithItsFirstMessage(ulong group, StartPosition start) =>
        Assert.Equal(start, Wildcard.RequestFor(new GroupId(group)).StartPosition);

    [Fact]
    public void Durable_IsItsClientsAndThatOfAGroupEverybodys()
    {
        Assert.Null(Wildcard.DurableKey);
        Assert.NotEqual(KeyOf("one", "", "d"), KeyOf("two", "", "d"));
        Assert.Equal(KeyOf("one", "g", "d"), KeyOf("two", "g", "d"));
        Assert.Equal(4, new[] { KeyOf("one", "", "d"), KeyOf("one", "g", "d"), KeyOf("one", "", "d:g"), KeyOf("one", "d", "g") }.Distinct().Count());
    }

    [Theory]
    [InlineData("me", "orders.*", "", "a/*/b:c")]
    [InlineData("EAST/me", "EAST/>", "", "d")]
    [InlineData("e.*/me", "e.*/jobs.*", "", "d")]
    [InlineData("me", "*", "g:h/i", "d/e")]
    [InlineData("EAST/me", "EAST/orders.*", "g", "d")]
    [InlineData("e.*/me", "e.*/jobs.*", "g", "d")]
    [InlineData("me", "e.*", "g", "jobs.*/d")]
    public void Row_TellsPatternAndDurableByItsKey(string client, string pattern, string group, string durable)
    {
        var request = Request() with { Client = new ClientId(client), QueueGroup = group, DurableName = durable };
        var readings = WildcardRow.Parse(WildcardRow.Prefix + (Wildcard with { Pattern = pattern, Request = request }).DurableKey, default);
        var row = Assert.Single(readings, reading => reading.Pattern == pattern);
        Assert.Equal(group.Length == 0 ? new DurableKey(durable, client, QueueGroup: null) : new DurableKey(durable, ClientId: null, group), row.Durable);
    }

    private static string? KeyOf(string client, string group, string durable) =>
        (Wildcard with { Request = Request() with { Client = new ClientId(client), QueueGroup = group, DurableName = durable } }).DurableKey;

    private static SubscribeRequest Request() => new()
    {
        Client = new ClientId("me"),
        Session = new SessionEpoch(7),
        Inbox = "_INBOX.x",
        MaxInFlight = 3,
        AckWait = TimeSpan.FromSeconds(30),
        AckSecret = ulong.MaxValue,
    };
}
