using Bayou.Gateway.JetStream.Api;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace Bayou.Silo;

/// <summary>
/// Warms up Orleans' serializers on an idle processor, while another one reads the configuration and opens the store. The real start then finds their code
/// loaded and compiled: on two idle processors the server is up a tenth of a second earlier.
/// </summary>
internal static class Warmup
{
    /// <summary>Starts the warm-up in the background. Skipped on a single processor, where it would only add work.</summary>
    public static void Begin()
    {
        if (Environment.ProcessorCount > 1)
        {
            _ = Task.Run(MakeSerializer);
        }
    }

    /// <summary>The same for JetStream's first requests, once the configuration has turned JetStream on.</summary>
    public static void BeginJetStream()
    {
        if (Environment.ProcessorCount > 1)
        {
            _ = Task.Run(ApiWarmup.Run);
        }
    }

    private static void MakeSerializer()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        services.GetRequiredService<Serializer>();
    }
}
