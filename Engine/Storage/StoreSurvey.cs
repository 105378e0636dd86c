using Bayou.Records;
using Bayou.Storage.Disk;
using Bayou.Storage.Identity;
using Bayou.Storage.Journal;
using Bayou.Storage.Recovery;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>A summary of a store that is not open, read without changing it.</summary>
/// <param name="Identity">The silo, its cluster and the number of its starts.</param>
/// <param name="Level">The format level.</param>
/// <param name="HasChannels">Whether the store has a replica of a channel or stream, or may have lost one through damage.</param>
public sealed record StoreSurvey(SiloIdentity Identity, int Level, bool HasChannels)
{
    /// <summary>The files and folders of a store without channels, in an order in which they can be deleted after <see cref="GiveUp"/>.</summary>
    public static IReadOnlyList<string> EntriesOfEmptyStore { get; } =
        [DiskSpace.BallastPath, JournalLayout.FolderName, SegmentKey.RootFolder, "CHECKPOINT.a", "CHECKPOINT.b", "IDENT.a", "IDENT.b"];

    /// <summary>The replica of the cluster's metadata; null if the store has none.</summary>
    public RecoveredGroup? Metadata { get; private init; }

    /// <summary>Reads the store on a disk; null if there is none, or only one that a start would replace with a new one.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public static StoreSurvey? Of(IDisk disk)
    {
        if (!IdentityFile.Exists(disk))
        {
            return null;
        }

        var identity = IdentityFile.Read(disk, static _ => { })
            ?? throw new StorageCorruptException("IDENT.a", 0, "neither copy of the server's identity can be read");
        return identity.IsFormatted ? Of(identity, new StoreRecovery(disk, identity, DamagePolicy.Report, static _ => { })) : null;
    }

    /// <summary>The id of a store that may be open, given a function that reads one of its files; empty if it is not known.</summary>
    public static Guid FindId(Func<string, byte[]> read) => IdentityFile.FindSilo(read);

    internal static StoreSurvey Of(StoredIdentity identity, StoreRecovery recovery) =>
        new(identity.Identity, identity.Level, recovery.MayLackGroups || recovery.Groups.Exists(static group => group.Group != GroupId.Metadata))
        {
            Metadata = recovery.Groups.Find(static group => group.Group == GroupId.Metadata),
        };

    /// <summary>Marks the store as given up, so that a crash while its files are deleted leaves nothing that looks like damage.</summary>
    public void GiveUp(IDisk disk) => IdentityFile.Write(disk, new StoredIdentity(Identity with { Epoch = Identity.Epoch + 1 }, IsFormatted: false, 1, []));
}
