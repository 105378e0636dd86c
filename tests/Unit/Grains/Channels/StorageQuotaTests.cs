using System.Text;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

/// <summary>Bytes that an account may still store.</summary>
public sealed class StorageQuotaTests
{
    private static readonly AccountUsage[] Usages =
    [
        new AccountUsage(Replicas: 1, Channels: 1, Consumers: 0, Bytes: 100), new AccountUsage(Replicas: 3, Channels: 2, Consumers: 0, Bytes: 50),
    ];

    [Fact]
    public void EachReplicaCounts_ButForATierOnlyItsOwnStreamsDoAndOnce()
    {
        Assert.Equal(750, new StorageQuota { MaxBytes = 1000 }.LeftOf(replicas: 1, Usages));
        Assert.Equal(0, new StorageQuota { MaxBytes = 200 }.LeftOf(replicas: 1, Usages));
        Assert.Equal(950, new StorageQuota { MaxBytes = 1000, IsOfTier = true }.LeftOf(replicas: 3, Usages));
        Assert.Equal(1000, new StorageQuota { MaxBytes = 1000, IsOfTier = true }.LeftOf(replicas: 5, Usages));
        Assert.Null(new StorageQuota().LeftOf(replicas: 1, Usages));
    }

    [Theory]
    [InlineData(1000L, 500L, 990L, 400L)]
    [InlineData(1000L, null, 990L, null)]
    [InlineData(null, 500L, 390L, 390L)]
    [InlineData(1000L, 0L, 890L, 890L)]
    public void MemoryStreams_HaveARoomOfTheirOwn_IfTheAccountHasBoth(long? maxMemory, long? maxFile, long? inMemory, long? inFiles)
    {
        var limits = new StorageLimits { MaxMemoryBytes = maxMemory, MaxFileBytes = maxFile };
        AccountUsage[] usages = [Usages[0], Usages[0] with { Bytes = 10, IsInMemory = true }];
        Assert.Equal((inMemory, inFiles), (limits.ToQuota(isInMemory: true).LeftOf(1, usages), limits.ToQuota(isInMemory: false).LeftOf(1, usages)));
    }

    [Theory]
    [InlineData("""{"storage":"memory"}""", true)]
    [InlineData("""{"storage":"file","metadata":{"storage":"memory"}}""", false)]
    [InlineData("", false)]
    public void KindOfStorage_IsThatOfTheConfiguration(string config, bool isInMemory) =>
        Assert.Equal(isInMemory, new StreamSettings { Name = "S", Config = Encoding.UTF8.GetBytes(config) }.IsInMemory());

    /// <summary>A full stream that drops its oldest messages needs no more room than it has.</summary>
    [Fact]
    public void ChannelsThatCannotTakeMore_AreLeftToTheirOwnLimits()
    {
        AccountUsage[] bounded = [.. Usages.Select(static usage => usage with { MaxBytes = 2 * usage.Bytes })];
        Assert.Null(new StorageQuota { MaxBytes = 500 }.LeftOf(replicas: 1, bounded));
        Assert.Equal(249, new StorageQuota { MaxBytes = 499 }.LeftOf(replicas: 1, bounded));
        Assert.Equal(0, new StorageQuota { MaxBytes = 0 }.LeftOf(replicas: 1, []));
    }
}
