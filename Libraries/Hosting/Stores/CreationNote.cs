using Bayou.Hosting.Configuration;

namespace Bayou.Hosting.Stores;

/// <summary>
/// A file beside a store, with the version of the server whose start or takeover has made it. Such a store does not start beside streams of nats-server that
/// it lacks. Releases up to 0.4.0 wrote no note and only warned, and their stores must go on starting.
/// </summary>
internal static class CreationNote
{
    public const string Name = "CREATED";

    public static bool Exists(string directory) => File.Exists(StagedStore.PathOf(directory, Name));

    public static void Write(string directory) => NoteFile.Write(directory, Name, ServerConfiguration.Version + "\n");
}
