using System.Text.Json;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Takeover;
using Bayou.Import.JetStreamCluster;
using Xunit;

namespace Bayou.Unit.Import;

/// <summary>The servers of the region east agree on their takeover. Each has a letter for its name, and a later one has more room.</summary>
public sealed class RegionTakeoverTests
{
    private static readonly SuperClusterOptions East = new() { Name = "east", Clusters = [new() { Name = "east" }, new() { Name = "west" }] };

    /// <summary>A stream is written as its cluster and its servers, with a mark if it is moving.</summary>
    [Theory]
    [InlineData("abcd", "east:ab west:cd", "ab", "b", false)]
    [InlineData("abcd", "east:ab west:cd", "a", "", false)]
    [InlineData("abcd", "west:d", "abc", "c", false)]
    [InlineData("abcd", "east:a", "ab", "a", false)]
    [InlineData("abcde", "east:a west:bcde", "a", "a", false)]
    [InlineData("abcde", "east:a west:cde", "a", "", true)]
    [InlineData("abc", "east:ac", "ab", "", false)]
    [InlineData("abcd", "east:ab former:c", "ab", "", true)]
    [InlineData("abcd", "east:ab west:cd east:ac!", "ab", "", true)]
    [InlineData("abcd", "east:ab west:cd west:ac!", "ab", "", true)]
    public void Region_BeginsWhenItIsSureOfItsStreamsAndHasTheirServers(string all, string streams, string present, string beginning, bool mayGiveUp)
    {
        var servers = Meet([.. present.Select(name => Server(name, all, streams))]);
        Assert.Equal(beginning, string.Concat(servers.Where(static server => server.Look().Obstacle is null).Select(static server => server.Name)));
        Assert.All(servers, server => Assert.Equal(mayGiveUp, server.Look().MayWaitForOtherRegions));
        Assert.False(mayGiveUp && servers[0].Look().AdviseAfter(TimeSpan.MaxValue).Contains("without", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("east:a west:cde", true, "b")]
    [InlineData("east:a", true, "b", "c", "d", "e")]
    [InlineData("east:a", false, "b", "c", "d")]
    [InlineData("east:ab west:cde", false, "b")]
    [InlineData("east:a former:b west:cde", false, "b")]
    public void SmallRegion_TakesTheOperatorsWordForServersWithoutStreams(string streams, bool begins, params string[] elsewhere) =>
        Assert.Equal(begins, Server('a', "abcde", streams, elsewhere).Look().Obstacle is null);

    [Fact]
    public void StreamThatOnlyOneServerKnowsOf_IsWaitedFor()
    {
        var servers = Meet([Server('a', "abcd", "east:a"), Server('b', "abcd", "east:a east:c")]);
        Assert.All(servers, static server => Assert.StartsWith("for c to start", server.Look().Obstacle, StringComparison.Ordinal));
    }

    [Fact]
    public void GivingUpAServer_IsSuggestedOnlyAfterALongWait()
    {
        var outlook = Meet([Server('a', "abc", "east:abc"), Server('b', "abc", "east:abc")])[0].Look();
        Assert.DoesNotContain("without", outlook.Obstacle + outlook.AdviseAfter(TimeSpan.FromMinutes(1)), StringComparison.Ordinal);
        Assert.Contains("without", outlook.AdviseAfter(TimeSpan.FromMinutes(2)), StringComparison.Ordinal);
    }

    [Fact]
    public void Refusal_IsRepeatedByTheOthers_UntilItsServerIsBack()
    {
        var servers = Meet([Server('a', "ab", "east:ab"), Server('b', "ab", "east:ab")]);
        servers[1].Refusal = "A block is missing.";
        Meet(servers);
        servers[0].OnPeerLost(new RoutePeer("b", "b", Address: null));
        Assert.Equal("for b to start again, since it has refused the takeover: A block is missing.", servers[0].Look().Obstacle);

        Assert.Null(Meet([servers[0], Server('b', "ab", "east:ab")])[1].Look().Obstacle);
        Assert.StartsWith("for b, which takes over", servers[0].Look().Obstacle, StringComparison.Ordinal);
    }

    private static List<string> IdsOf(string names) => [.. names.Select(static name => ImportedSettings.IdOf($"{name}"))];

    private static TakeoverPeers Server(char name, string all, string streams, params string[] elsewhere) => new($"{name}", IdsOf(all), without: [], name)
    {
        Homes = ServerHomes.Of(
            from stream in streams.Split(' ')
            let parts = stream.TrimEnd('!').Split(':')
            select new StreamPlace(parts[0], IdsOf(parts[1]), stream.EndsWith('!')),
            East,
            elsewhere),
    };

    private static List<TakeoverPeers> Meet(List<TakeoverPeers> servers)
    {
        for (var round = 0; round < 2; round++)
        {
            foreach (var (from, to) in servers.SelectMany(from => servers.Where(to => to != from).Select(to => (from, to))))
            {
                to.OnPeer(new RoutePeer(from.Name, from.Name, Address: null), JsonSerializer.SerializeToElement(from.Describe()));
            }

            servers.ForEach(static server => server.Announced = server.Look().Reader);
        }

        return servers;
    }
}
