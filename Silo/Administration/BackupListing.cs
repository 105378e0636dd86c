using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou backup --list</c> and <c>--verify</c>. For one use.</summary>
internal sealed class BackupListing(AdminConsole console)
{
    /// <summary>Backups that run meanwhile may push out all generations that were listed. The place is then listed again.</summary>
    private const int MaxListings = 3;

    private const string Incomplete = "incomplete";

    private readonly Dictionary<string, CheckedPiece> _pieces = new(StringComparer.Ordinal);
    private readonly List<string> _faults = [];
    private readonly List<string> _remarks = [];

    /// <summary>The notes on the backup that was read last. Those on older generations would bury the rest, since limits of age act on all of them.</summary>
    private List<string> _notes = [];
    private RestoreTarget? _target;
    private ServerOptions? _server;

    public async Task<int> ListAsync(string place)
    {
        using var folder = BackupPlace.Open(place, console.Files, CancellationToken.None);
        var (repository, rows) = (new BackupRepository(folder), new List<string[]>());
        for (var listings = 0; rows.Count == 0; listings++)
        {
            if (listings == MaxListings)
            {
                throw new IOException($"Newer backups have pushed out all generations in {place} while they were read. Try again.");
            }

            foreach (var name in await repository.ListAsync() is [_, ..] names ? names : throw new IOException($"There is no backup in {place}."))
            {
                if (await DescribeAsync(repository, name) is { } row)
                {
                    rows.Add(row);
                }
            }
        }

        var table = new TextTable("GENERATION", "STREAMS", "BYTES", "STATE");
        rows.ForEach(row => table.Add(row));
        await console.Output.WriteAsync(table.ToString());
        return await EndAsync(rows[^1][^1]);
    }

    /// <param name="place">A file, a directory or a bucket.</param>
    /// <param name="configuration">The file of the server that would get the backup; null if none is named.</param>
    public Task<int> VerifyAsync(string place, string? configuration)
    {
        var environment = console.Configuration;
        var key = environment.Variables.GetValueOrDefault(ServerConfiguration.KeyVariable, "");
        if (configuration is not null)
        {
            var loaded = ServerConfiguration.Load(["-c", configuration], environment);
            _server = loaded.Options ?? throw new IOException(string.Join('\n', loaded.Errors));
        }

        var keys = _server?.Streaming ?? (key.Length > 0 ? new StreamingOptions { EncryptionKey = key } : null);
        _target = new RestoreTarget(console.Time.GetUtcNow())
        {
            CreateCipher = keys is null ? null : keys.CreateCipher,
            Streaming = _server?.Streaming,
            DecryptsAll = true,
        };
        return BackupPlace.IsRepository(place, console.Files) ? ListAsync(place) : VerifyFileAsync(place, _target);
    }

    private async Task<int> VerifyFileAsync(string path, RestoreTarget target)
    {
        await using var file = console.Files.OpenRead(path);
        using var check = new RestoreCheck(target);
        var reader = new BackupReader(file, check: check);
        var saved = check.KnowsFormat ? reader.ReadToEnd() : throw new IOException(check.Refusals[0]);
        var state = Judge(prefix: "", reader.Remarks, check);
        await console.Output.WriteLineAsync(
            $"{char.ToUpperInvariant(state[0])}{state[1..]}. {saved.Noun}: {saved.Channels}, messages: {saved.Messages}, bytes: {saved.Bytes}");
        return await EndAsync(state);
    }

    /// <summary>The row of a generation; null if it has been removed since it was listed.</summary>
    private async Task<string[]?> DescribeAsync(BackupRepository repository, string name)
    {
        try
        {
            var generation = await repository.OpenAsync(name);
            using var check = _target is null ? null : new RestoreCheck(_target);
            var damage = check is null ? [] : await generation.VerifyAsync(_pieces, check);
            _faults.AddRange(damage);
            var state = Judge($"{name}: ", generation.Remarks, check);
            return [name, $"{generation.Streams.Count}", $"{generation.Bytes}", damage.Count > 0 ? "damaged" : state];
        }
        catch (BackupNotReadException exception) when (exception.IsGone)
        {
            return null;
        }
        catch (IOException exception)
        {
            _faults.Add(exception.Message);
            return [name, "-", "-", exception is BackupNotReadException ? "not read" : "damaged"];
        }
    }

    /// <summary>Keeps what there is to say about a backup, and returns its state.</summary>
    private string Judge(string prefix, IReadOnlyList<BackupRemark> own, RestoreCheck? check)
    {
        List<BackupRemark> remarks = [.. own, .. check?.Remarks ?? []];
        _remarks.AddRange(remarks.Select(remark => prefix + remark.Text));
        if (check is not null)
        {
            _faults.AddRange(check.Refusals.Select(refusal => prefix + refusal));
            _notes = [.. check.Notes.Concat(_server is null ? [] : StoreLimits.FindExcess(_server.Gateway, check.Sizes)).Select(note => prefix + note)];
        }

        return check is { Refusals.Count: > 0 } ? "refused"
            : remarks.Exists(static remark => remark.IsFault) ? Incomplete
            : remarks.Count > 0 ? "not one moment"
            : check is null ? "not checked"
            : "good";
    }

    private async Task<int> EndAsync(string stateOfNewest)
    {
        await console.Errors.WriteAsync(BackupPlace.Show([.. _remarks, .. _notes, .. _faults.Distinct(StringComparer.Ordinal)]));
        return _faults.Count > 0 || (_target is not null && stateOfNewest == Incomplete) ? AdminExitCode.Refused : AdminExitCode.Done;
    }
}
