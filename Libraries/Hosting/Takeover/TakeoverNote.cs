using System.Text;
using Bayou.Import.JetStream;

namespace Bayou.Hosting.Takeover;

/// <summary>A file beside the store that says in which state the files of nats-server were when they were taken over.</summary>
internal static class TakeoverNote
{
    private const string Name = "TAKEOVER";

    public static bool Exists(string directory) => File.Exists(Path.Combine(directory, Name));

    /// <summary>Whether the files are still as they were then.</summary>
    public static bool Matches(string directory, LocalFiles files) =>
        File.ReadAllText(Path.Combine(directory, Name)).Trim() == files.Fingerprint(withTimes: false);

    public static void Write(string directory, LocalFiles files)
    {
        using var file = File.Create(Path.Combine(directory, Name));
        file.Write(Encoding.ASCII.GetBytes(files.Fingerprint(withTimes: false) + "\n"));
        file.Flush(flushToDisk: true);
    }
}
