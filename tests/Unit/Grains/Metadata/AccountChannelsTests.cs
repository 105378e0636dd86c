using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Replication.Peers;
using Xunit;

namespace Bayou.Unit.Grains.Metadata;

public sealed class AccountChannelsTests
{
    private readonly ChannelDirectory _directory = new(static (_, _) => true, static _ => false);

    [Fact]
    public void Accounts_TakeNeitherNamesNorRoomFromEachOther()
    {
        Assert.Null(Create("orders"));
        Assert.Null(Create("EAST/orders"));
        Assert.Null(Create("east/orders"));
        Assert.Contains("different cases not allowed", Create("EAST/ORDERS"), StringComparison.Ordinal);
        Assert.Equal("too many channels", Create("EAST/parcels"));

        _directory.Delete(_directory.Channels["EAST/orders"].Group);
        Assert.Null(Create("EAST/parcels"));
        Assert.Equal("too many channels", Create("parcels"));
    }

    private string? Create(string name) => _directory.Create(new CreateChannel { Name = name, MaxChannels = 1, Replicas = 1 }, [new SiloNumber(1)]).Error;
}
