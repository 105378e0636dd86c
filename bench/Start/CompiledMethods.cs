using System.Collections.Concurrent;
using System.Diagnostics.Tracing;
using System.Globalization;
using System.Reflection;

namespace Bayou.Start;

/// <summary>Collects the methods that the runtime compiles.</summary>
internal sealed class CompiledMethods : EventListener
{
    private const string Runtime = "Microsoft-Windows-DotNETRuntime";
    private const EventKeywords Compilations = (EventKeywords)0x10;
    private const uint Dynamic = 0x1;
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly ConcurrentDictionary<nint, string> _titles = new();

    /// <summary>All so far, but for those of this assembly.</summary>
    public List<MethodName> List()
    {
        // The public way from a handle to its method wants to be told the type, which only the handle knows.
        var open = typeof(RuntimeMethodHandle).GetMethod("GetMethodInfo", Hidden)!;
        var find = typeof(object).Assembly.GetType("System.RuntimeType", throwOnError: true)!.GetMethods(Hidden)
            .Single(static method => method.Name == "GetMethodBase" && method.GetParameters() is [{ ParameterType.Name: "IRuntimeMethodInfo" }]);
        return
        [
            .. from pair in _titles.ToArray()
               let method = (MethodBase)find.Invoke(null, [open.Invoke(RuntimeMethodHandle.FromIntPtr(pair.Key), null)])!
               where method.DeclaringType is { Assembly.IsDynamic: false } && method.Module != typeof(CompiledMethods).Module
               select MethodName.Of(pair.Value, method),
        ];
    }

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == Runtime)
        {
            EnableEvents(eventSource, EventLevel.Verbose, Compilations);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (eventData is { EventName: { } name, Payload: { } values, PayloadNames: { } names } && name.StartsWith("MethodLoadVerbose", StringComparison.Ordinal)
            && (Convert.ToUInt32(values[names.IndexOf("MethodFlags")], CultureInfo.InvariantCulture) & Dynamic) == 0)
        {
            _titles.TryAdd(
                (nint)Convert.ToUInt64(values[names.IndexOf("MethodID")], CultureInfo.InvariantCulture),
                $"{values[names.IndexOf("MethodNamespace")]}.{values[names.IndexOf("MethodName")]} {values[names.IndexOf("MethodSignature")]}");
        }
    }
}
