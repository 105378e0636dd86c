using Bayou.Import.JetStream;

namespace Bayou.Hosting.Stores;

/// <summary>
/// A file beside the store. Its first line says in which state the files of nats-server were when they were taken over, and its second one which cluster
/// has their streams, if another server has made it, or that they were read as those of a server alone. Further lines are like the first, for the other
/// directories of an import.
/// </summary>
internal static class TakeoverNote
{
    public const string Name = "TAKEOVER";

    private const string Alone = "alone";

    public static bool Exists(string directory) => File.Exists(StagedStore.PathOf(directory, Name));

    /// <summary>Whether the files are still as they were then.</summary>
    public static bool Matches(string directory, LocalFiles files) =>
        File.ReadLines(StagedStore.PathOf(directory, Name)).Contains(files.Fingerprint(withTimes: false), StringComparer.Ordinal);

    /// <summary>The only cluster that the server may join; empty for any.</summary>
    public static Guid ReadAwaited(string directory) => Guid.TryParse(ReadSecondLine(directory), out var cluster) ? cluster : Guid.Empty;

    /// <summary>Whether the store has the streams of a whole cluster, so that its other servers may join without their own files being read.</summary>
    public static bool IsOfCluster(string directory) => Exists(directory) && ReadSecondLine(directory) != Alone;

    public static void Delete(string directory) => File.Delete(Path.Combine(directory, Name));

    public static void Write(string directory, LocalFiles files, Guid awaited, params IEnumerable<LocalFiles> others) =>
        Write(directory, files, $"{awaited}", others);

    public static void WriteAlone(string directory, LocalFiles files) => Write(directory, files, Alone, others: []);

    private static string? ReadSecondLine(string directory) =>
        Exists(directory) ? File.ReadLines(StagedStore.PathOf(directory, Name)).ElementAtOrDefault(1) : null;

    /// <summary>Also notes the choice of the directory, so that a store from a trial in the working folder does not stop the next start.</summary>
    private static void Write(string directory, LocalFiles files, string cluster, IEnumerable<LocalFiles> others)
    {
        ChoiceNote.Write(directory);
        CreationNote.Write(directory);
        var more = string.Concat(others.Select(static other => other.Fingerprint(withTimes: false) + "\n"));
        NoteFile.Write(directory, Name, $"{files.Fingerprint(withTimes: false)}\n{cluster}\n{more}");
    }
}
