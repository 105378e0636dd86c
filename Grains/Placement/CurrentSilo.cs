namespace Bayou.Grains.Placement;

/// <summary>
/// The current Orleans silo of this process, for services that outlive it: a silo that was declared dead is replaced while the server goes on. A grain
/// reference ends with its silo, so get a new one for each call. While there is no silo this throws <see cref="SiloUnavailableException"/>, as for any
/// unreachable silo.
/// </summary>
public sealed class CurrentSilo : IGrainFactory
{
    private volatile RecentReferences? _references;
    private volatile IClusterMembershipService? _membership;

    /// <summary>Whether grains can be called.</summary>
    public bool IsActive => _references is not null;

    /// <summary>The cluster membership as this silo knows it, available once it begins to join; null while there is no silo.</summary>
    public IClusterMembershipService? Membership
    {
        get => _membership;
        set => _membership = value;
    }

    private RecentReferences References => _references ?? throw new SiloUnavailableException("This server is not in its cluster now.");

    private IGrainFactory Grains => References.Grains;

    /// <summary>Notes that a silo has joined its cluster.</summary>
    public void Begin(IGrainFactory grains) => _references = new RecentReferences(grains);

    /// <summary>Notes that the silo has stopped, or was declared dead.</summary>
    public void End() => (_references, _membership) = (null, null);

    public T GetGrain<T>(Guid primaryKey, string? grainClassNamePrefix = null)
        where T : IGrainWithGuidKey => Grains.GetGrain<T>(primaryKey, grainClassNamePrefix);

    public T GetGrain<T>(long primaryKey, string? grainClassNamePrefix = null)
        where T : IGrainWithIntegerKey => Grains.GetGrain<T>(primaryKey, grainClassNamePrefix);

    public T GetGrain<T>(string primaryKey, string? grainClassNamePrefix = null)
        where T : IGrainWithStringKey => grainClassNamePrefix is null ? References.Find<T>(primaryKey) : Grains.GetGrain<T>(primaryKey, grainClassNamePrefix);

    public T GetGrain<T>(Guid primaryKey, string keyExtension, string? grainClassNamePrefix = null)
        where T : IGrainWithGuidCompoundKey => Grains.GetGrain<T>(primaryKey, keyExtension, grainClassNamePrefix);

    public T GetGrain<T>(long primaryKey, string keyExtension, string? grainClassNamePrefix = null)
        where T : IGrainWithIntegerCompoundKey => Grains.GetGrain<T>(primaryKey, keyExtension, grainClassNamePrefix);

    public T GetGrain<T>(GrainId grainId)
        where T : IAddressable => Grains.GetGrain<T>(grainId);

    public IGrain GetGrain(Type grainInterfaceType, Guid grainPrimaryKey) => Grains.GetGrain(grainInterfaceType, grainPrimaryKey);

    public IGrain GetGrain(Type grainInterfaceType, long grainPrimaryKey) => Grains.GetGrain(grainInterfaceType, grainPrimaryKey);

    public IGrain GetGrain(Type grainInterfaceType, string grainPrimaryKey) => Grains.GetGrain(grainInterfaceType, grainPrimaryKey);

    public IGrain GetGrain(Type grainInterfaceType, Guid grainPrimaryKey, string keyExtension) =>
        Grains.GetGrain(grainInterfaceType, grainPrimaryKey, keyExtension);

    public IGrain GetGrain(Type grainInterfaceType, long grainPrimaryKey, string keyExtension) =>
        Grains.GetGrain(grainInterfaceType, grainPrimaryKey, keyExtension);

    public IAddressable GetGrain(GrainId grainId) => Grains.GetGrain(grainId);

    public IAddressable GetGrain(GrainId grainId, GrainInterfaceType interfaceType) => Grains.GetGrain(grainId, interfaceType);

    public IAddressable GetGrain(Type interfaceType, IdSpan grainKey, string grainClassNamePrefix) =>
        Grains.GetGrain(interfaceType, grainKey, grainClassNamePrefix);

    public IAddressable GetGrain(Type interfaceType, IdSpan grainKey) => Grains.GetGrain(interfaceType, grainKey);

    public T CreateObjectReference<T>(IGrainObserver obj)
        where T : IGrainObserver => Grains.CreateObjectReference<T>(obj);

    public void DeleteObjectReference<T>(IGrainObserver obj)
        where T : IGrainObserver => Grains.DeleteObjectReference<T>(obj);
}
