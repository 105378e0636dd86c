using System.Buffers.Binary;
using Bayou.Records;

namespace Bayou.Storage.Identity;

/// <summary>
/// IDENT.a and IDENT.b: two copies of the directory's identity, written one after the other so that one is always intact.
/// <code>
///   0  u32 magic 'BYID'     8  u64 epoch          32  cluster, 16 bytes
///   4  u16 version         16  silo, 16 bytes     48  u64 newest journal file that exists for sure
///   6  u16 1 = formatted                          56  u32 number of starts, 60 u32 CRC-32C of all other bytes
///  64  starts, u64 each, the latest first
/// </code>
/// Both copies are durable before the store opens, and so before any other server can learn of the new start: epochs only grow.
/// <para>
/// The version says which servers may open the store: 2 is level 1 (<see cref="StorageOptions.Level"/>), 3 is level 2, and so on. The layout is the same
/// for all versions. The first release knows only version 2; it treats two copies of another version as damaged, and exits without changing anything.
/// </para>
/// </summary>
internal static class IdentityFile
{
    private const uint Magic = 0x44495942;
    private const int VersionOfLevelOne = 2;
    private const int Bytes = 4096;
    private const int CountOffset = 56;
    private const int CrcOffset = 60;
    private const int StartsOffset = 64;

    /// <summary>
    /// Most starts that are remembered. Enough even for a server that keeps ending before it learns which of its starts the other servers know.
    /// </summary>
    public const int MaxStarts = (Bytes - StartsOffset) / sizeof(ulong);

    private static readonly string[] Copies = ["IDENT.a", "IDENT.b"];

    /// <summary>Whether a copy exists, readable or not.</summary>
    public static bool Exists(IDisk disk) => Copies.Any(disk.Exists);

    /// <summary>Reads the newer of the readable copies; null where there is none.</summary>
    public static StoredIdentity? Read(IDisk disk, Action<string> log)
    {
        StoredIdentity? newest = null;
        foreach (var path in Copies.Where(disk.Exists))
        {
            if (TryRead(disk, path, out var identity))
            {
                newest = newest is { } other && other.Identity.Epoch >= identity.Identity.Epoch ? newest : identity;
            }
            else
            {
                log($"{path} cannot be read; the other copy is used and both are written anew.");
            }
        }

        return newest;
    }

    /// <summary>The silo of the first copy that is whole; empty if none is. It never changes, so this needs no lock.</summary>
    public static Guid FindSilo(Func<string, byte[]> read) =>
        Copies.Select(path => TryParse(read(path), out var stored) && stored.IsFormatted ? stored.Identity.Silo : Guid.Empty)
            .FirstOrDefault(static silo => silo != Guid.Empty);

    /// <summary>Writes both copies, each durable before the next is touched.</summary>
    public static void Write(IDisk disk, StoredIdentity identity)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        bytes.Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[4..], (ushort)(VersionOfLevelOne - 1 + identity.Level));
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[6..], (ushort)(identity.IsFormatted ? 1 : 0));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], identity.Identity.Epoch);
        identity.Identity.Silo.TryWriteBytes(bytes[16..]);
        identity.Identity.Cluster.TryWriteBytes(bytes[32..]);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[48..], identity.JournalFile);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CountOffset..], (uint)identity.Starts.Count);
        for (var i = 0; i < identity.Starts.Count; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes[(StartsOffset + (i * sizeof(ulong)))..], identity.Starts[i].Value);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CrcOffset..], Checksum.Crc32C(bytes));
        foreach (var path in Copies)
        {
            var isNew = !disk.Exists(path);
            using var file = disk.Open(path, create: true);
            file.Write(bytes, 0);
            file.Sync();
            if (isNew)
            {
                disk.SyncDirectory("");
            }
        }
    }

    private static bool TryRead(IDisk disk, string path, out StoredIdentity identity)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        using var file = disk.OpenUncached(path);
        return TryParse(bytes[..file.Read(bytes, 0)], out identity);
    }

    private static bool TryParse(Span<byte> bytes, out StoredIdentity identity)
    {
        identity = default;
        if (bytes.Length != Bytes
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic
            || BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]) < VersionOfLevelOne
            || !IsWhole(bytes))
        {
            return false;
        }

        var starts = new SiloStart[Math.Min(BinaryPrimitives.ReadUInt32LittleEndian(bytes[CountOffset..]), MaxStarts)];
        for (var i = 0; i < starts.Length; i++)
        {
            starts[i] = new SiloStart(BinaryPrimitives.ReadUInt64LittleEndian(bytes[(StartsOffset + (i * sizeof(ulong)))..]));
        }

        identity = new StoredIdentity(
            new SiloIdentity(
                new Guid(bytes.Slice(16, 16)), new Guid(bytes.Slice(32, 16)), BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..])),
            BinaryPrimitives.ReadUInt16LittleEndian(bytes[6..]) == 1,
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..]),
            starts,
            BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]) - VersionOfLevelOne + 1);
        return true;
    }

    private static bool IsWhole(Span<byte> bytes)
    {
        var checksum = BinaryPrimitives.ReadUInt32LittleEndian(bytes[CrcOffset..]);
        bytes[CrcOffset..StartsOffset].Clear();
        return Checksum.Crc32C(bytes) == checksum;
    }
}

/// <param name="Identity">The silo, its cluster and its epoch.</param>
/// <param name="IsFormatted">False while a new directory is being laid out: then nothing in it was ever acknowledged.</param>
/// <param name="JournalFile">A journal file that exists for sure, so that its loss is noticed.</param>
/// <param name="Starts">The directory's remembered starts, the latest first.</param>
/// <param name="Level">The level that a server has to know to open the store.</param>
internal readonly record struct StoredIdentity(SiloIdentity Identity, bool IsFormatted, ulong JournalFile, IReadOnlyList<SiloStart> Starts, int Level = 1)
{
    /// <summary>This identity with one more start recorded.</summary>
    public StoredIdentity Started(ushort nonce, ulong journalFile)
    {
        var epoch = Identity.Epoch + 1;
        return new StoredIdentity(
            Identity with { Epoch = epoch }, IsFormatted: true, journalFile, [new SiloStart(epoch, nonce), .. Starts.Take(IdentityFile.MaxStarts - 1)], Level);
    }
}
