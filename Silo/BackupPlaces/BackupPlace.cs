using System.CommandLine;
using Bayou.Grains.Backups;

namespace Bayou.Silo.BackupPlaces;

/// <summary>The options that choose what to take from a repository of backups.</summary>
internal sealed class BackupPlace
{
    private readonly Option<string?> _account = new("--account") { Description = "Only the streams of this account; $G is that of clients without one" };
    private readonly Option<string?> _stream = new("--stream") { Description = "Only this stream or channel" };
    private readonly Option<string?> _generation = new("--generation") { Description = "Name of a generation (default: the newest)", HelpName = "name" };

    /// <summary>Whether a place is a directory or a bucket, and not a single file.</summary>
    public static bool IsRepository(string place, IBackupFiles files) =>
        place.StartsWith(BucketFolder.Scheme, StringComparison.Ordinal) || files.IsFolder(place);

    public static IBackupFolder Open(string place, IBackupFiles files, CancellationToken cancellation) =>
        place.StartsWith(BucketFolder.Scheme, StringComparison.Ordinal) ? BucketFolder.Open(place, cancellation)
        : place.Contains("://", StringComparison.Ordinal) ? throw new IOException("Backups go to a directory, or to s3://bucket/folder.")
        : files.OpenFolder(place);

    /// <summary>Reads every piece of a generation, and says so first, since that may take long.</summary>
    /// <exception cref="IOException">One is missing or damaged, or the check refuses the generation.</exception>
    public static async Task RequireWholeAsync(SavedGeneration generation, RestoreCheck check, TextWriter output)
    {
        await output.WriteLineAsync($"Checking {generation.Bytes} bytes of {generation.Name} before anything is changed.");
        List<string> faults = [.. await generation.VerifyAsync([], check), .. check.Refusals];
        if (faults.Count > 0)
        {
            throw new IOException($"Generation {generation.Name} cannot be restored, and nothing was changed:\n{string.Join('\n', faults.Take(20))}");
        }
    }

    /// <summary>The remarks of a backup, a line for each.</summary>
    public static string Show(IEnumerable<BackupRemark> remarks) => Show(remarks.Select(static remark => remark.Text));

    public static string Show(IEnumerable<string> sentences) => string.Concat(sentences.Select(static sentence => sentence + "\n"));

    public Command AddTo(Command command)
    {
        command.Options.Add(_generation);
        command.Options.Add(_account);
        command.Options.Add(_stream);
        return command;
    }

    /// <summary>Whether the command line asks for a generation, or a part of one.</summary>
    public bool IsChosen(ParseResult parse) => (parse.GetValue(_generation) ?? parse.GetValue(_account) ?? parse.GetValue(_stream)) is not null;

    public async Task<SavedGeneration> SelectAsync(ParseResult parse, IBackupFolder folder) =>
        Select(parse, await new BackupRepository(folder).OpenAsync(parse.GetValue(_generation)));

    public SavedGeneration Select(ParseResult parse, SavedGeneration backup) => (parse.GetValue(_generation) ?? backup.Name) == backup.Name
        ? backup.Select(parse.GetValue(_account), parse.GetValue(_stream))
        : throw new IOException("A file has no generations. Leave --generation out.");
}
