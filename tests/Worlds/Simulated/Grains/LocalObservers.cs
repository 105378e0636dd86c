using System.Globalization;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>The objects of a node that grains may call. Their ids have the number of the node.</summary>
internal sealed class LocalObservers(GrainNode node, int number)
{
    private static readonly GrainType Type = GrainType.Create("sys.client");

    private readonly Dictionary<GrainId, Holder> _observers = [];
    private int _added;

    /// <summary>The node that has an observer; null if the id is that of a grain.</summary>
    public GrainNode? FindHome(GrainId id) =>
        id.Type == Type ? node.World.FindNode(int.Parse(id.Key.AsSpan()[..id.Key.AsSpan().IndexOf((byte)'+')], CultureInfo.InvariantCulture)) : null;

    public GrainId Add(IGrainObserver observer)
    {
        var id = GrainId.Create(Type, $"{number}+{++_added}");
        _observers.Add(id, new Holder(observer));
        return id;
    }

    public void Remove(GrainId id) => _observers.Remove(id);

    /// <summary>Runs a call. Orleans drops one for an observer that it does not have.</summary>
    public void Receive(GrainCall call)
    {
        if (_observers.TryGetValue(call.Target, out var observer))
        {
            node.Post(() => node.Watch(RunAsync(call, observer)));
        }
    }

    private async Task RunAsync(GrainCall call, Holder observer)
    {
        if (!call.Options.HasFlag(InvokeMethodOptions.AlwaysInterleave))
        {
            throw new NotSupportedException($"The simulation of Orleans has no turns for observers, which {call} needs.");
        }

        if (node.Now <= call.Deadline)
        {
            node.Answer(call, await call.InvokeAsync(observer));
        }
    }

    private sealed class Holder(IGrainObserver observer) : ITargetHolder
    {
        public object GetTarget() => observer;

        public object? GetComponent(Type componentType) => null;
    }
}
