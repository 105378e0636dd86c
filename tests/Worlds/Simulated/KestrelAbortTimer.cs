using System.Reflection;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// When a stop runs out of time, Kestrel aborts its connections and waits for them by the real clock. That timer never fires in a world, so the server ends at
/// the limit of its stop, and the timer would keep the world alive. Kestrel has no setting for it, so it is taken out of the runtime's private lists.
/// </summary>
internal static class KestrelAbortTimer
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
    private const uint Milliseconds = 1000;

    /// <summary>Call it when a world has ended.</summary>
    public static void RemoveAll()
    {
        var type = typeof(object).Assembly.GetType("System.Threading.TimerQueue", throwOnError: true)!;
        var queues = type.GetProperty("Instances", Any)?.GetValue(null) as object[] ?? throw new NotSupportedException("This runtime has other timers.");
        foreach (var first in queues.SelectMany(static queue => (object?[])[Read(queue, "_shortTimers"), Read(queue, "_longTimers")]).ToList())
        {
            for (var timer = first; timer is not null;)
            {
                var next = Read(timer, "_next");
                if (Read(timer, "_state") is Task && Read(timer, "_dueTime") is Milliseconds)
                {
                    ((ITimer)timer).Dispose();
                }

                timer = next;
            }
        }
    }

    private static object? Read(object owner, string field) =>
        (owner.GetType().GetField(field, Any) ?? throw new NotSupportedException($"The timers of this runtime have no {field}.")).GetValue(owner);
}
