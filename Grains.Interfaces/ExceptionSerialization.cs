using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace Bayou.Grains.Interfaces;

/// <summary>How exceptions of grains reach callers in other processes.</summary>
public static class ExceptionSerialization
{
    /// <summary>
    /// Lets Orleans serialize Bayou's own exceptions. Orleans refuses exceptions from unregistered namespaces, even as inner exceptions, and the caller then
    /// gets neither exception.
    /// </summary>
    public static IServiceCollection AddExceptionSerialization(this IServiceCollection services) =>
        services.Configure<ExceptionSerializationOptions>(static options => options.SupportedNamespacePrefixes.Add("Bayou"));
}
