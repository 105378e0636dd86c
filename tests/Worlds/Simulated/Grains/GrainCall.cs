using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>A request on its way to a grain or an observer.</summary>
/// <param name="Caller">Where the answer goes.</param>
/// <param name="Number">Its number among the caller's open calls.</param>
/// <param name="Target">The grain or observer.</param>
/// <param name="Request">Method and arguments.</param>
/// <param name="Options">The attributes of the method.</param>
/// <param name="Context">The caller's request context.</param>
/// <param name="Deadline">When it is dropped, by the clock of the node that has it. As in Orleans, time on the wire does not count.</param>
internal sealed record GrainCall(
    GrainNode Caller, long Number, GrainId Target, IInvokable Request, InvokeMethodOptions Options, Dictionary<string, object> Context, TimeSpan Deadline)
{
    /// <summary>The silo between a client and the cluster, through which the answer goes back.</summary>
    public GrainNode? Relay { get; init; }

    /// <summary>How often it has met an activation that could not take it.</summary>
    public int Forwards { get; init; }

    public bool IsOneWay => Options.HasFlag(InvokeMethodOptions.OneWay);

    public static Dictionary<string, object> ExportContext() => new(RequestContext.Entries, StringComparer.Ordinal);

    /// <summary>Runs the method, and copies its result.</summary>
    public async Task<Response> InvokeAsync(ITargetHolder target)
    {
        RequestContext.Clear();
        foreach (var (key, value) in Context)
        {
            RequestContext.Set(key, value);
        }

        try
        {
            Request.SetTarget(target);
            return OrleansParts.Copy(await Request.Invoke());
        }
        catch (Exception exception)
        {
            return Response.FromException(exception);
        }
    }

    public override string ToString() => $"{Request.GetMethodName()} of {Target}";
}
