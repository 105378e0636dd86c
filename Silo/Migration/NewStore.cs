using System.Buffers.Binary;
using System.Security.Cryptography;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Migration;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Silos;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Storage;

namespace Bayou.Silo.Migration;

/// <summary>Creates and fills the store for an import or a restore.</summary>
internal static class NewStore
{
    /// <exception cref="IOException">The store is not empty, or cannot be created.</exception>
    public static async Task<IImportTarget> CreateAsync(ServerOptions options) => options.Streaming.Store switch
    {
        StoreKind.Memory => throw new IOException("An import or a restore needs a store on disk or in PostgreSQL, not in memory."),
        StoreKind.Sql => await DatabaseTarget.CreateAsync(options),
        _ => DirectoryTarget.Create(options.Streaming.Directory),
    };

    /// <summary>Fills the store through <paramref name="write"/>, and completes it.</summary>
    public static async Task FillAsync(IImportTarget target, ServerOptions options, Action<ImportWriter> write)
    {
        await using (var silo = SiloContainer.BuildSerializers())
        {
            var writer = new ImportWriter(
                target.Store,
                ClusterServices.SettingsOf(options with { Peers = options.Peers?.For(target.Store.Identity.Silo) }),
                options.Replicas,
                new SessionEpoch((ulong)TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()),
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
        RandomNumberGenerator.Fill(bytes);
        return BinaryPrimitives.ReadUInt64LittleEndian(bytes);
    }
}
