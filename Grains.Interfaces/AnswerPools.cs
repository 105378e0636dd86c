using System.Reflection;
using Orleans.Serialization.Invocation;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// Limits what Orleans keeps of calls that were answered. The object that waits for an answer stays with the thread that takes the answer, for the next call
/// that begins there. Requests of clients begin on the threads of sockets, and their answers are taken on others, so each of them would leave one for good.
/// </summary>
public static class AnswerPools
{
    /// <summary>Objects of one kind that a thread keeps: as many as are in use at once where all calls begin and end there.</summary>
    private const int MaxKept = 128;

    private const BindingFlags Hidden = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>
    /// Sets the limit for this process, and for the answers of all grains in this project. Orleans has a property for the limit, but it is not public; a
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

    /// <summary>Types of what the methods of grains and observers return.</summary>
    private static IEnumerable<Type> FindAnswers() => typeof(AnswerPools).Assembly.GetTypes()
        .Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IAddressable)))
        .SelectMany(static type => type.GetMethods())
        .Where(static method => method.ReturnType.IsGenericType)
        .Select(static method => method.ReturnType.GetGenericArguments()[0])
        .Distinct();
}
