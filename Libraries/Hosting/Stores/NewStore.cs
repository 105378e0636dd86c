using System.Buffers.Binary;
using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Silos;
using Bayou.Records;
using Bayou.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Storage;

namespace Bayou.Hosting.Stores;

/// <summary>Fills the store for an import or a restore.</summary>
internal static class NewStore
{
    /// <summary>Fills the store through <paramref name="write"/>, and completes it. Serializers are built unless the caller has them.</summary>
    public static async Task FillAsync(
        IImportTarget target, ServerOptions options, TimeProvider time, Action<ImportWriter> write, IServiceProvider? serializers = null)
    {
        await using (var own = serializers is null ? SiloContainer.BuildSerializers() : null)
        {
            var silo = serializers ?? own!;
            var writer = new ImportWriter(
                target.Store,
                ClusterServices.SettingsOf(options with { Peers = options.Peers?.For(target.Store.Identity.Silo) }),
                options.Replicas,
                new SessionEpoch((ulong)time.GetUtcNow().ToUnixTimeMilliseconds()),
                NewSecret,
                silo.GetRequiredService<IGrainStorageSerializer>(),
                (grain, key) => GrainId.Create(silo.GetRequiredService<GrainTypeResolver>().GetGrainType(grain), key),
                options.Streaming.CreateCipher());
            write(writer);
            writer.Complete();
        }

        await target.CompleteAsync();
    }

    private static ulong NewSecret()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        Chance.FillSecret(bytes);
        return BinaryPrimitives.ReadUInt64LittleEndian(bytes);
    }
}

/// <summary>Store that an import creates: complete, or not at all.</summary>
internal interface IImportTarget : IAsyncDisposable
{
    /// <summary>An empty store to write to.</summary>
    ISiloStore Store { get; }

    /// <summary>Marks the store as completely written, so that a server may start on it.</summary>
    Task CompleteAsync();
}
