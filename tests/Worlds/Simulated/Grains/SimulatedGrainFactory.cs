namespace Bayou.Worlds.Simulated.Grains;

/// <summary>Turns keys into grain ids as Orleans does. The references make their calls from the node that <paramref name="owner"/> returns.</summary>
internal sealed class SimulatedGrainFactory(Func<GrainNode> owner) : IGrainFactory
{
    public T GetGrain<T>(Guid primaryKey, string? grainClassNamePrefix = null)
        where T : IGrainWithGuidKey => (T)GetGrain(typeof(T), primaryKey);

    public T GetGrain<T>(long primaryKey, string? grainClassNamePrefix = null)
        where T : IGrainWithIntegerKey => (T)GetGrain(typeof(T), primaryKey);

    public T GetGrain<T>(string primaryKey, string? grainClassNamePrefix = null)
        where T : IGrainWithStringKey => (T)GetGrain(typeof(T), primaryKey);

    public T GetGrain<T>(Guid primaryKey, string keyExtension, string? grainClassNamePrefix = null)
        where T : IGrainWithGuidCompoundKey => (T)GetGrain(typeof(T), primaryKey, keyExtension);

    public T GetGrain<T>(long primaryKey, string keyExtension, string? grainClassNamePrefix = null)
        where T : IGrainWithIntegerCompoundKey => (T)GetGrain(typeof(T), primaryKey, keyExtension);

    public T GetGrain<T>(GrainId grainId)
        where T : IAddressable => (T)(IAddressable)owner().References.Create(grainId, OrleansParts.InterfaceOf(typeof(T)));

    public IGrain GetGrain(Type grainInterfaceType, Guid grainPrimaryKey) =>
        (IGrain)GetGrain(grainInterfaceType, GrainIdKeyExtensions.CreateGuidKey(grainPrimaryKey));

    public IGrain GetGrain(Type grainInterfaceType, long grainPrimaryKey) =>
        (IGrain)GetGrain(grainInterfaceType, GrainIdKeyExtensions.CreateIntegerKey(grainPrimaryKey));

    public IGrain GetGrain(Type grainInterfaceType, string grainPrimaryKey)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(grainPrimaryKey);
        return (IGrain)GetGrain(grainInterfaceType, IdSpan.Create(grainPrimaryKey));
    }

    public IGrain GetGrain(Type grainInterfaceType, Guid grainPrimaryKey, string keyExtension) =>
        (IGrain)GetGrain(grainInterfaceType, GrainIdKeyExtensions.CreateGuidKey(grainPrimaryKey, keyExtension));

    public IGrain GetGrain(Type grainInterfaceType, long grainPrimaryKey, string keyExtension) =>
        (IGrain)GetGrain(grainInterfaceType, GrainIdKeyExtensions.CreateIntegerKey(grainPrimaryKey, keyExtension));

    public IAddressable GetGrain(GrainId grainId) => throw new NotSupportedException("The simulation of Orleans has no references without an interface.");

    public IAddressable GetGrain(GrainId grainId, GrainInterfaceType interfaceType) =>
        owner().References.Create(grainId, OrleansParts.InterfaceOf(interfaceType));

    public IAddressable GetGrain(Type interfaceType, IdSpan grainKey, string? grainClassNamePrefix) => GetGrain(interfaceType, grainKey);

    public IAddressable GetGrain(Type interfaceType, IdSpan grainKey) => owner() is { KnowsGrainTypes: true } node
        && OrleansParts.InterfaceOf(interfaceType) is { Class: { } grain } type
            ? node.References.Create(GrainId.Create(grain.Name, grainKey), type)
            : throw new ArgumentException($"Could not find an implementation for interface {interfaceType}");

    public T CreateObjectReference<T>(IGrainObserver obj)
        where T : IGrainObserver => GetGrain<T>(owner().Observers.Add(obj));

    public void DeleteObjectReference<T>(IGrainObserver obj)
        where T : IGrainObserver => owner().Observers.Remove(obj.GetGrainId());
}
