using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Sessions;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Grains.Sessions;

/// <summary>Which new channels a wildcard subscription may join. Worlds notice no session that is closed in vain.</summary>
public sealed class MetChannelsTests
{
    private static readonly WildcardSubscription OnTwo = new()
    {
        Pattern = "*",
        Request = new SubscribeRequest { Client = new ClientId("c"), Session = default, Inbox = "in", MaxInFlight = 1, AckWait = default, AckSecret = 1 },
        MetTo = 2,
        Met = 2,
    };

    [Theory, InlineData("a", "a"), InlineData("c", null)]
    public void AfterADeletion_OnlyItsNameIsRefused(string arrival, string? refused) =>
        Assert.Equal(refused, new MetChannels(OnTwo, Of((1, "a"), (2, "b"))).FindSuccessor(OnTwo, Of((3, arrival))));

    [Fact]
    public void NextActivation_RefusesAnyName_OnlyIfAChannelIsMissing()
    {
        var stored = new MetChannels(OnTwo, Of((1, "a"), (2, "b"))).Add(OnTwo, Of((3, "c")))!;
        Assert.Null(new MetChannels(stored, Of((1, "a"), (2, "b"), (3, "c"), (4, "d"))).FindSuccessor(stored, Of((3, "c"), (4, "d"))));
        Assert.Equal("d", new MetChannels(stored, Of((1, "a"), (2, "b"), (4, "d"))).FindSuccessor(stored, Of((4, "d"))));
    }

    [Fact]
    public void SubscriptionOfAnEarlierRelease_CountsFromWhatItHasJoined()
    {
        var released = OnTwo with { MetTo = 0, Met = 0, JoinedTo = 2 };
        var met = new MetChannels(released, Of((1, "a"), (2, "b"), (3, "c")));
        Assert.Equal("b", met.FindSuccessor(released, Of((3, "c"), (4, "b"))));
        Assert.Equal(released with { MetTo = 3, Met = 3 }, met.Add(released, Of((3, "c"))));
    }

    private static WildcardChannels.Matches Of(params (ulong Group, string Name)[] channels) =>
        new(new GroupId(channels[^1].Group), [.. channels.Select(static one => KeyValuePair.Create(new GroupId(one.Group), one.Name))], Excess: 0);
}
