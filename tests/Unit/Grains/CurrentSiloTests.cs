using System.Reflection;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Placement;
using Xunit;

namespace Bayou.Unit.Grains;

public sealed class CurrentSiloTests
{
    [Fact]
    public void Reference_IsUsedAgain_ForItsKeyAndInterface_UntilTheSiloEnds()
    {
        var silo = new CurrentSilo();
        silo.Begin(DispatchProxy.Create<IGrainFactory, NewGrains>());
        var first = silo.GetGrain<IStreamGrain>("a");

        Assert.NotSame(first, silo.GetGrain<IStreamGrain>("b"));
        Assert.NotSame(first, silo.GetGrain<IChannelGrain>("a"));
        Assert.Same(first, silo.GetGrain<IStreamGrain>("a"));

        silo.End();
        Assert.Throws<SiloUnavailableException>(() => silo.GetGrain<IStreamGrain>("a"));
        silo.Begin(DispatchProxy.Create<IGrainFactory, NewGrains>());
        Assert.NotSame(first, silo.GetGrain<IStreamGrain>("a"));
    }

    public class NewGrains : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Create(targetMethod!.ReturnType, typeof(NewGrains));
    }
}
