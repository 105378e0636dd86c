using System.Net;
using System.Reflection;
using Bayou.Grains.Membership;
using Bayou.Grains.Placement;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains;

public sealed class ConfirmedMembershipTests
{
    /// <summary>An earlier silo of the same server is dead for sure. Of the other server only Orleans' probes say so.</summary>
    [Theory]
    [InlineData(false, SiloStatus.Dead, false)]
    [InlineData(false, SiloStatus.ShuttingDown, true)]
    [InlineData(true, SiloStatus.Dead, true)]
    public async Task Table_TakesNoDeathThatTheLinksDoNotConfirm(bool isOwnServer, SiloStatus status, bool isTaken)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        using var deaths = new DeathWatch(fixture.Host, new CurrentSilo(), fixture.Time, NullLogger<DeathWatch>.Instance);
        var table = new ConfirmedMembership(DispatchProxy.Create<IMembershipTable, WillingTable>(), deaths, fixture.Host);
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, 1), SiloName = isOwnServer ? fixture.Host.Name : "other", Status = status,
        };
        Assert.Equal(isTaken, await table.UpdateRow(entry, etag: "1", new TableVersion(2, "1")));
    }

    /// <summary>Takes every change.</summary>
    public class WillingTable : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Task.FromResult(true);
    }
}
