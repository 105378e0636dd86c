using System.Reflection;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Leaders;
using Orleans.Metadata;
using Xunit;

namespace Bayou.Unit.Grains;

/// <summary>Servers of several versions must agree on the grain behind an interface, even if its class has moved to another namespace.</summary>
public sealed class GrainResolutionTests
{
    [Fact]
    public void EveryInterface_IsNamedAfterItsClassOrNamesItsGrainType()
    {
        var pairs = (
            from grain in typeof(ChannelGrain).Assembly.GetTypes()
            where grain.IsSubclassOf(typeof(Grain))
            from contract in grain.GetInterfaces()
            where contract.Assembly == typeof(IChannelGrain).Assembly
            select (Grain: grain, Contract: contract)).ToList();
        Assert.NotEmpty(pairs);
        Assert.DoesNotContain(pairs, static pair => pair.Contract.Name != "I" + pair.Grain.Name && !pair.Contract.IsDefined(typeof(DefaultGrainTypeAttribute)));
    }
}
