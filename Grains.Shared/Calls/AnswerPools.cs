using System.Reflection;
using Bayou.Grains.Interfaces;
using Orleans.Serialization.Invocation;

namespace Bayou.Grains.Shared.Calls;

/// <summary>
/// Limits Orleans' pools of completion objects for answered calls. The thread that receives an answer keeps the object for its own next call. Client requests
/// begin on socket threads but are answered on other threads, so without a limit each request would leave one object behind for good.
/// </summary>
public static class AnswerPools
{
    /// <summary>Objects of one type that a thread keeps: as many as are in use at once if all calls begin and end on that thread.</summary>
    private const int MaxKept = 128;

    private const BindingFlags Hidden = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>
    /// Sets the limit for this process, and for the answers of all grains. Orleans has a property for the limit, but it is not public; a
    /// version of Orleans without that property has other pools.
    /// </summary>
    public static void Limit()
    {
        var pools = typeof(ResponseCompletionSourcePool);
        Limit(pools.GetField("UntypedPool", Hidden));
        var typed = pools.GetNestedType("TypedPool`1", Hidden);
        foreach (var answer in FindAnswers())
        {
            Limit(typed?.MakeGenericType(answer).GetField("Pool", Hidden));
        }
    }

    private static void Limit(FieldInfo? field)
    {
        if (field?.GetValue(null) is { } pool)
        {
            pool.GetType().GetProperty("MaxPoolSize")?.SetValue(pool, MaxKept);
        }
    }

    /// <summary>The result types of all grain and observer methods.</summary>
    private static IEnumerable<Type> FindAnswers() => typeof(IChannelGrain).Assembly.GetTypes()
        .Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IAddressable)))
        .SelectMany(static type => type.GetMethods())
        .Where(static method => method.ReturnType.IsGenericType)
        .Select(static method => method.ReturnType.GetGenericArguments()[0])
        .Distinct();
}
