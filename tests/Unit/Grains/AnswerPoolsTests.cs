using System.Reflection;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Orleans.Runtime;
using Orleans.Serialization.Invocation;
using Xunit;

namespace Bayou.Unit.Grains;

public sealed class AnswerPoolsTests
{
    /// <summary>Whatever a grain answers, whichever project it is in.</summary>
    [Fact]
    public void AnswersThatOneThreadTakes_DoNotPileUpThere()
    {
        AnswerPools.Limit();
        Assert.False(KeepsAll(ResponseCompletionSourcePool.Get, ResponseCompletionSourcePool.Return));
        var keepsAll = typeof(AnswerPoolsTests).GetMethod(nameof(KeepsAllOf), BindingFlags.Static | BindingFlags.NonPublic)!;
        var answers = new[] { typeof(IChannelGrain), typeof(ReplicaHost), typeof(StanGateway) }
            .SelectMany(static type => type.Assembly.GetTypes())
            .Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IAddressable)))
            .SelectMany(static type => type.GetMethods().Select(static method => method.ReturnType).Where(static answer => answer.IsGenericType))
            .Select(static answer => answer.GenericTypeArguments[0])
            .ToHashSet();
        Assert.Contains(typeof(bool?), answers);
        Assert.DoesNotContain(answers, answer => (bool)keepsAll.MakeGenericMethod(answer).Invoke(null, null)!);
    }

    private static bool KeepsAllOf<T>() => KeepsAll(ResponseCompletionSourcePool.Get<T>, ResponseCompletionSourcePool.Return);

    /// <summary>Takes many answers to calls that began on other threads. The next call would get what the last one left.</summary>
    private static bool KeepsAll<T>(Func<T> begin, Action<T> end)
        where T : class, new()
    {
        T? last = null;
        for (var i = 0; i < 1000; i++)
        {
            last = new T();
            end(last);
        }

        return begin() == last;
    }
}
