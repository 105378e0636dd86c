using System.Reflection;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// Kestrel's one thread of its own, which ends slow HTTP requests by the real clock. It has no setting, so it is taken out of Kestrel's private state.
/// </summary>
internal static class KestrelHeartbeat
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Call it before the server starts.</summary>
    public static void Remove(IServiceProvider server)
    {
        var context = Read(server.GetRequiredService<IServer>(), "ServiceContext");
        var (heartbeat, date) = (Read(context, "Heartbeat"), Read(context, "DateHeaderValueManager"));
        var clock = date.GetType().GetField("_timeProvider", Any) ?? throw new NotSupportedException("This Kestrel has no _timeProvider.");
        clock.SetValue(date, server.GetRequiredService<TimeProvider>());

        // One beat, which sets the text of the header Date by the virtual clock.
        heartbeat.GetType().GetMethod("OnHeartbeat", Any)!.Invoke(heartbeat, parameters: null);
        context.GetType().GetProperty("Heartbeat", Any)!.SetValue(context, value: null);
    }

    private static object Read(object owner, string property) =>
        owner.GetType().GetProperty(property, Any)?.GetValue(owner) ?? throw new NotSupportedException($"This Kestrel has no {property}.");
}
