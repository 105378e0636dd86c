using System.Reflection;
using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.GrainReferences;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>The parts of Orleans that run as they are. They take long to build and know nothing of a world, so a process has them once.</summary>
internal static class OrleansParts
{
    [ThreadStatic]
    private static GrainNode? _reader;

    private static readonly IServiceCollection Registered = Register();
    private static readonly ServiceProvider Services = Registered.BuildServiceProvider();
    private static readonly Serializer Serializer = Services.GetRequiredService<Serializer>();
    private static readonly DeepCopier<Response> Copier = Services.GetRequiredService<DeepCopier>().GetCopier<Response>();

    private static readonly ContextSetter SetContext = typeof(IGrainContext).Assembly.GetType("Orleans.Runtime.RuntimeContext", throwOnError: true)!
        .GetMethod("SetExecutionContext", BindingFlags.Static | BindingFlags.NonPublic | BindingFlags.Public)!.CreateDelegate<ContextSetter>();

    private static readonly Dictionary<GrainType, GrainClass> Classes = Services.Read<GrainTypeOptions>().Classes.Where(IsOwn)
        .Select(static type => new GrainClass(Services.GetRequiredService<GrainTypeResolver>().GetGrainType(type), type, Services))
        .ToDictionary(static grain => grain.Name);

    private static readonly Dictionary<Type, GrainInterface> Interfaces = Services.Read<GrainTypeOptions>().Interfaces.Where(IsOwn)
        .ToDictionary(static type => type, Describe);

    private static readonly Dictionary<GrainInterfaceType, GrainInterface> InterfacesByName = Interfaces.Values.ToDictionary(static known => known.Name);

    private delegate void ContextSetter(IGrainContext? context, out IGrainContext? before);

    public static T Read<T>(this IServiceProvider services)
        where T : class => services.GetRequiredService<IOptions<T>>().Value;

    public static GrainClass ClassOf(GrainType name) => Classes[name];

    public static bool IsGrainInterface(Type type) => Interfaces.ContainsKey(type);

    public static GrainInterface InterfaceOf(Type type) => Interfaces[type];

    public static GrainInterface InterfaceOf(GrainInterfaceType name) => InterfacesByName[name];

    /// <summary>Adds what Orleans' persistent state needs. The parts that remember a storage are made for each silo.</summary>
    public static IServiceCollection AddGrainState(IServiceCollection services)
    {
        foreach (var service in Registered)
        {
            if (service.ServiceType.Name is nameof(IPersistentStateFactory) or "StateStorageBridgeSharedMap")
            {
                services.Add(service);
            }
            else if (service.ServiceType.Name is nameof(IGrainStorageSerializer) or nameof(IActivatorProvider) or "StorageInstruments")
            {
                services.AddSingleton(service.ServiceType, Services.GetRequiredService(service.ServiceType));
            }
        }

        return services;
    }

    /// <summary>Binds the proxies of one grain type and interface to the code that sends their calls.</summary>
    public static GrainReferenceShared Bind(GrainType grain, GrainInterfaceType type, IGrainReferenceRuntime sender) => new(
        grain, type, 0, sender, default, Services.GetRequiredService<CodecProvider>(), Services.GetRequiredService<CopyContextPool>(), Services);

    public static Response Copy(Response response) => Copier.Copy(response)!;

    public static byte[] Serialize(object body) => Serializer.SerializeToArray(body);

    /// <summary>Reads a request or a response. Grain references in it make their calls from <paramref name="reader"/>.</summary>
    public static T Deserialize<T>(byte[] bytes, GrainNode reader)
    {
        _reader = reader;
        try
        {
            return (T)Serializer.Deserialize<object>(bytes)!;
        }
        finally
        {
            _reader = null;
        }
    }

    /// <summary>Tells Orleans' own code which grain runs on this thread, and returns the one before.</summary>
    public static IGrainContext? Enter(IGrainContext? context)
    {
        SetContext(context, out var before);
        return before;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    public static extern OrleansMessageRejectionException Rejection(string message);

    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    public static extern ClientNotAvailableException ClientNotAvailable(string message);

    /// <summary>Whether the conflict has not left the activation yet whose state it is about.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<IsSourceActivation>k__BackingField")]
    public static extern ref bool IsAtSource(InconsistentStateException conflict);

    private static IServiceCollection Register() => new ServiceCollection().AddOrleans(static silo => silo.UseLocalhostClustering())
        .AddExceptionSerialization()

        // Orleans' own makers of references would start its membership.
        .RemoveAll<IGrainReferenceActivatorProvider>()
        .RemoveAll<IGrainFactory>()
        .AddSingleton<IGrainFactory>(new SimulatedGrainFactory(static () => _reader!));

    private static bool IsOwn(Type type) => type.Namespace?.StartsWith("Bayou", StringComparison.Ordinal) == true;

    private static GrainInterface Describe(Type type)
    {
        var proxy = Services.Read<TypeManifestOptions>().InterfaceProxies
            .First(proxy => proxy.IsAssignableTo(type) && proxy.GetInterfaces().Where(IsOwn).All(type.IsAssignableTo));
        return new GrainInterface(
            Services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(type),
            Classes.Values.Where(grain => grain.Type.IsAssignableTo(type)).ToList() is [var only] ? only : null,
            ConstructorInvoker.Create(proxy.GetConstructor([typeof(GrainReferenceShared), typeof(IdSpan)])!));
    }
}

/// <summary>An interface of a grain or an observer.</summary>
/// <param name="Name">Its name in messages.</param>
/// <param name="Class">The grain that implements it; null if none does, or several.</param>
/// <param name="Proxy">Constructor of its generated proxy.</param>
internal sealed record GrainInterface(GrainInterfaceType Name, GrainClass? Class, ConstructorInvoker Proxy);
