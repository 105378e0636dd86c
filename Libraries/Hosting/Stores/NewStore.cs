using System.Buffers.Binary;
using System.Globalization;
using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Silos;
using Bayou.Records;
using Bayou.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Bayou.Hosting.Stores;

/// <summary>Fills the store for an import or a restore.</summary>
internal static class NewStore
{
    /// <exception cref="IOException">The disk has less room than the messages take.</exception>
    public static void RequireRoom(IImportTarget target, ServerOptions options, long bytes)
    {
        if (target.FreeBytes is var free && free < bytes)
        {
            throw new IOException(
                $"The new store needs about {SizeOf(bytes)}, and {options.StoreLocation} has {SizeOf(free)} free. "
                    + "Make room, or name a directory on another disk with -dir.");
        }
    }

    public static string SizeOf(long bytes) => bytes switch
    {
        >= 1_000_000_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e9:0.0} GB"),
        >= 1_000_000 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:0.0} MB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes} bytes"),
    };

    /// <summary>Fills the store through <paramref name="write"/>, and completes it. Serializers are built unless the caller has them.</summary>
    /// <returns>A sentence for each limit of the server or of an account that the store exceeds.</returns>
    public static async Task<List<string>> FillAsync(
        IImportTarget target, ServerOptions options, TimeProvider time, Action<ImportWriter> write, IServiceProvider? serializers = null)
    {
        List<string> excess;
        await using (var own = serializers is null ? SiloContainer.BuildSerializers() : null)
        {
            var silo = serializers ?? own!;
            var writer = new ImportWriter(
                target.Store,
                ClusterServices.SettingsOf(options with { Peers = options.Peers?.For(target.Store.Identity.Silo) }),
                options.Replicas,
                new SessionEpoch((ulong)time.GetUtcNow().ToUnixTimeMilliseconds()),
                NewSecret,
                (grain, key) => GrainId.Create(silo.GetRequiredService<GrainTypeResolver>().GetGrainType(grain), key),
                options.Streaming.CreateCipher());
            write(writer);
            writer.Complete();
            excess = StoreLimits.FindExcess(options.Gateway, writer.Sizes);
        }

        await target.CompleteAsync();
        return excess;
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

    /// <summary>The room on its disk, where that is known.</summary>
    long FreeBytes => long.MaxValue;

    /// <summary>Takes the bytes of messages that were written, so that the disk can begin with them.</summary>
    /// <exception cref="IOException">Earlier ones have not reached the disk.</exception>
    void NoteWritten(long bytes)
    {
        // A store that writes at once has nothing to begin.
    }

    /// <summary>Marks the store as completely written, so that a server may start on it.</summary>
    Task CompleteAsync();
}
