using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>The answers of nats-server that are kept in the repository, so that the quick form needs no nats-server.</summary>
internal static class Recordings
{
    public static Task<Transcript[]> ReadAsync(string name) => Transcript.ReadAsync(PathOf(name));

    /// <summary>Records them again, with a fixed seed.</summary>
    public static async Task WriteAsync()
    {
        await Transcript.WriteAsync(PathOf("settings"), await Recorder.RecordAsync(SettingsScript.PlayAsync, new Dice(1, 1), count: 100));
        await Transcript.WriteAsync(PathOf("sequences"), await Recorder.RecordAsync(SequenceScript.PlayAsync, new Dice(1, 1), count: 60));
    }

    private static string PathOf(string name) => Path.Combine(Repository.Root, "tests", "Fuzz", "Answers", $"{name}.json.gz");
}
