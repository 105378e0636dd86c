using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Placement;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>A grain class, with the rules that its attributes set.</summary>
internal sealed class GrainClass
{
    /// <summary>Orleans' default is the number of processors, on which a run must not depend.</summary>
    private const int DefaultWorkers = 2;

    private readonly GrainConstructorArgumentFactory _states;
    private readonly ObjectFactory _create;

    public GrainClass(GrainType name, Type type, IServiceProvider orleans)
    {
        if (type.IsDefined(typeof(MayInterleaveAttribute)) || type.IsDefined(typeof(CollectionAgeLimitAttribute)))
        {
            throw new NotSupportedException($"{type.Name} has an attribute that the simulation of Orleans does not know.");
        }

        (Name, Type) = (name, type);
        IsReentrant = type.IsDefined(typeof(ReentrantAttribute));
        IsKeptAlive = type.IsDefined(typeof(KeepAliveAttribute));
        if (type.CustomAttributes.FirstOrDefault(static attribute => attribute.AttributeType == typeof(StatelessWorkerAttribute)) is { } worker)
        {
            Workers = worker.ConstructorArguments is [{ Value: int most }, ..] ? most : DefaultWorkers;
        }
        else
        {
            Placement = type.GetCustomAttribute<PlacementAttribute>()?.PlacementStrategy;
        }

        _states = new GrainConstructorArgumentFactory(orleans, type);
        _create = ActivatorUtilities.CreateFactory(type, _states.ArgumentTypes);
    }

    public GrainType Name { get; }

    public Type Type { get; }

    public bool IsReentrant { get; }

    public bool IsKeptAlive { get; }

    /// <summary>For a stateless worker, the most activations on one silo; 0 for other grains.</summary>
    public int Workers { get; }

    /// <summary>Null for Orleans' default, and for stateless workers.</summary>
    public PlacementStrategy? Placement { get; }

    public IGrainBase Create(IGrainContext context) => (IGrainBase)_create(context.ActivationServices, _states.CreateArguments(context));
}
