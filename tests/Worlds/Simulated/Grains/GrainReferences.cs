using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>Makes Orleans' generated proxies for one node, and takes their calls. A proxy has copied the arguments by then.</summary>
internal sealed class GrainReferences(GrainNode node) : IGrainReferenceRuntime
{
    private readonly Dictionary<(GrainType, GrainInterfaceType), GrainReferenceShared> _bindings = [];

    public GrainReference Create(GrainId id, GrainInterface type)
    {
        if (!_bindings.TryGetValue((id.Type, type.Name), out var binding))
        {
            _bindings[(id.Type, type.Name)] = binding = OrleansParts.Bind(id.Type, type.Name, this);
        }

        return (GrainReference)type.Proxy.Invoke(binding, id.Key);
    }

    public ValueTask<T?> InvokeMethodAsync<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        var result = new TaskCompletionSource<T?>();
        node.Call(reference.GrainId, request, options, node.CompleterOf(result));
        return new ValueTask<T?>(result.Task);
    }

    public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        new(InvokeMethodAsync<object>(reference, request, options).AsTask());

    public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        node.Call(reference.GrainId, request, options, static _ => { });

    public object Cast(IAddressable grain, Type interfaceType) =>
        grain is GrainReference && interfaceType.IsInstanceOfType(grain) ? grain : Create(grain.GetGrainId(), OrleansParts.InterfaceOf(interfaceType));
}
