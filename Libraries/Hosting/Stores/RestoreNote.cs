using Bayou.Hosting.Configuration;

namespace Bayou.Hosting.Stores;

/// <summary>
/// A file beside a store, with the version of the command that has filled it. It tells such a store from one of a release, since neither has a
/// <see cref="CreationNote"/>.
/// </summary>
internal static class RestoreNote
{
    public const string Name = "RESTORED";

    public static void Write(string directory) => NoteFile.Write(directory, Name, ServerConfiguration.Version + "\n");
}
