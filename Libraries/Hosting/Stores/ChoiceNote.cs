using Bayou.Grains.Interfaces;

namespace Bayou.Hosting.Stores;

/// <summary>
/// A file beside a store, with the full path of the default directory that the store was preferred to. Once the store has data, whatever is in that
/// directory is another server's. The path is part of the note because a start in the wrong working folder must not decide about the right one.
/// </summary>
internal static class ChoiceNote
{
    public const string Name = "CHOSEN";

    private static string Text => Path.GetFullPath(new StreamingOptions().Directory) + "\n";

    /// <summary>Whether the store in a directory was preferred to the default directory of this working folder.</summary>
    public static bool Holds(string directory) => Path.Combine(directory, Name) is var path && File.Exists(path) && File.ReadAllText(path) == Text;

    public static void Write(string directory)
    {
        if (!Holds(directory))
        {
            NoteFile.Write(directory, Name, Text);
        }
    }
}
