using Bayou.Grains.Backups;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Records.Encryption;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.StoreCommands;
using Bayou.Storage;
using Bayou.TestKit;
using Google.Protobuf;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary><c>bayou backup --verify</c> finds and says what a restore into a new store does, of a file and of a generation.</summary>
public sealed class VerifyTests : IDisposable
{
    private const string First = "2026-01-31T140000Z";
    private const string Second = "2026-01-31T150000Z";

    private static readonly (TimeSpan, PayloadCipher?) New = (TimeSpan.Zero, null);
    private static readonly (TimeSpan, PayloadCipher?) Old = (TimeSpan.FromHours(2), null);

    private readonly TemporaryDirectory _directory = new();
    private CommandEnvironment _outside = CommandEnvironment.OfProcess();

    public static TheoryData<string?> Generations => [(string?)null, First];

    private string Place => _directory.File("backup");

    private string Configuration => _directory.File("server.conf");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Generations))]
    public async Task MessageUnderAKeyThatTheBackupLacks_IsFound(string? generation)
    {
        using var known = new PayloadCipher("known", CipherKind.Aes);
        using var lost = new PayloadCipher("lost", CipherKind.Aes);
        var backup = new SampleBackup().Add(SampleBackup.Stream("S"), (TimeSpan.Zero, known), (TimeSpan.Zero, lost), (TimeSpan.Zero, lost));
        backup.Head.KeyFingerprint = ByteString.CopyFrom(known.Fingerprint.Span);
        await backup.SaveAsync(Place, generation);
        const string Finding = "The stream S has 2 messages that no key of the backup decrypts.";

        Expect(0, await VerifyAsync(), "good", "checked without a key");
        Configure("jetstream { key: known }");
        Expect(1, await VerifyAsync("--config", Configuration), "incomplete", Finding);
        Expect(0, await RestoreAsync(), Finding);

        Configure("jetstream { key: other }");
        Expect(1, await VerifyAsync("--config", Configuration), "refused", "with another key");
    }

    [Theory]
    [MemberData(nameof(Generations))]
    public async Task StreamsWithTheSameSubjects_AreRefused(string? generation)
    {
        await new SampleBackup().Add(SampleBackup.Stream("S"), New).Add(SampleBackup.Stream("T") with { Subjects = ["S"] }, New).SaveAsync(Place, generation);
        Configure("jetstream {}");

        Expect(1, await VerifyAsync(), "refused", "The stream T cannot be created");
        Expect(1, await RestoreAsync(), "The stream T cannot be created");
    }

    [Theory]
    [MemberData(nameof(Generations))]
    public async Task OtherClusterId_IsRefused(string? generation)
    {
        await new SampleBackup().Add(SampleBackup.Stream("S"), New).SaveAsync(Place, generation);
        Configure("streaming { id: other }");

        Expect(1, await VerifyAsync("--config", Configuration), "refused", "configure the same one");
        Expect(1, await RestoreAsync(), "configure the same one");
    }

    [Fact]
    public async Task CopyOfALiveMigration_IsNamed()
    {
        await new SampleBackup().Add(SampleBackup.Stream("S").ForMove(), New).SaveAsync(Place, generation: null);

        Expect(0, await VerifyAsync(), "good", "The stream S was still being copied");
    }

    [Fact]
    public async Task FileOfANewerVersion_IsNotGood()
    {
        var backup = new SampleBackup();
        backup.Head.Level = 99;
        await backup.SaveAsync(Place, generation: null);

        Expect(1, await VerifyAsync(), "newer version");
    }

    [Theory]
    [MemberData(nameof(Generations))]
    public async Task Limits_AreNamedWithWhatTheyRemoveOrRefuse(string? generation)
    {
        await new SampleBackup()
            .Add(SampleBackup.Stream("A/AGED") with { MaxAge = TimeSpan.FromHours(1) }, Old, Old, New)
            .Add(SampleBackup.Stream("A/FULL") with { MaxBytes = 150 }, New, New)
            .Add(stream: null, New, New, New, New)
            .SaveAsync(Place, generation);
        Configure("""
            jetstream { max_file_store: 400 }
            accounts { A { jetstream { max_streams: 1, max_file: 300 }, users: [ { user: a, password: a } ] } }
            streaming { store_limits { max_msgs: 3 } }
            """);
        string[] findings =
        [
            "The limits of stream A/AGED remove 2 of its 3 messages", "A/FULL takes 200 bytes, so its max_bytes of 150 removes the oldest",
            "The limits of channel orders remove 1 of its 4 messages", "The streams take 500 bytes, and max_file_store is 400.",
            "Account A has 2 streams, and its limit is 1.", "Account A takes 500 bytes, and its limit is 300.",
        ];

        Expect(0, await RestoreAsync(), findings);
        Expect(0, await VerifyAsync("--config", Configuration), ["good", .. findings]);
    }

    [Theory]
    [MemberData(nameof(Generations))]
    public async Task RestoreOnADiskThatIsTooSmall_IsRefusedBeforeAnythingIsReadOrWritten(string? generation)
    {
        await new SampleBackup().Add(SampleBackup.Stream("S"), New).SaveAsync(Place, generation);
        Configure("jetstream {}");
        _outside = _outside with
        {
            CreateStore = static _ => Task.FromResult<IImportTarget>(new FullDisk()),
            Files = new WatchedFiles(static () => throw new IOException("A piece is read.")),
        };

        Expect(1, await RestoreAsync(), "has 10 bytes free");
    }

    [Fact]
    public async Task GenerationThatIsPushedOutMeanwhile_IsNotCalledDamaged()
    {
        await new SampleBackup().Add(SampleBackup.Stream("S"), Old).SaveAsync(Place, First);
        _outside = _outside with
        {
            Files = new WatchedFiles(() =>
            {
                Directory.Delete(Place, recursive: true);
                return new SampleBackup().Add(SampleBackup.Stream("S"), New).SaveAsync(Place, Second);
            }),
        };

        var verified = await VerifyAsync();
        Expect(0, verified, Second, "good");
        Assert.DoesNotContain(First, verified.Text, StringComparison.Ordinal);
    }

    private static void Expect(int exitCode, (int ExitCode, string Text) result, params string[] parts) => Assert.True(
        result.ExitCode == exitCode && Array.TrueForAll(parts, part => result.Text.Contains(part, StringComparison.OrdinalIgnoreCase)),
        $"Exit code {result.ExitCode}: {result.Text}");

    private void Configure(string text) => File.WriteAllText(Configuration, text);

    private async Task<(int ExitCode, string Text)> VerifyAsync(params string[] more)
    {
        await using var said = new StringWriter();
        return (await AdminCommand.RunAsync(["backup", "--verify", Place, .. more, "--server", "http://127.0.0.1:1"], said, said, _outside), said.ToString());
    }

    private async Task<(int ExitCode, string Text)> RestoreAsync()
    {
        await using var said = new StringWriter();
        string[] line = ["--from", Place, "-c", Configuration, "-dir", _directory.File("store")];
        return (await RestoreCommand.RunAsync(line, ConfigurationEnvironment.OfProcess(), said, said, _outside), said.ToString());
    }

    private sealed class FullDisk : IImportTarget
    {
        public ISiloStore Store => throw new IOException("The store is written.");

        public long FreeBytes => 10;

        public Task CompleteAsync() => Task.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    /// <summary>Real files that are only read. Something happens before the first piece is.</summary>
    private sealed class WatchedFiles(Func<Task> beforeFirstPiece) : IBackupFiles, IBackupFolder
    {
        private readonly Lazy<Task> _happening = new(beforeFirstPiece);
        private string _root = "";

        public bool IsFolder(string path) => Directory.Exists(path);

        public IBackupFolder OpenFolder(string path)
        {
            _root = path;
            return this;
        }

        public Stream OpenRead(string path) => File.OpenRead(path);

        public async Task<Dictionary<string, long>> ListAsync(string folder)
        {
            using var real = new DirectoryFolder(_root);
            return await real.ListAsync(folder);
        }

        public async Task<byte[]?> ReadAsync(string name)
        {
            if (name.StartsWith("pieces", StringComparison.Ordinal))
            {
                await _happening.Value;
            }

            using var real = new DirectoryFolder(_root);
            return await real.ReadAsync(name);
        }

        public Stream Create(string path) => throw new NotSupportedException();

        public void Sync(Stream file) => throw new NotSupportedException();

        public void Replace(string source, string target) => throw new NotSupportedException();

        public void Delete(string path) => throw new NotSupportedException();

        public Task WriteAsync(string name, ReadOnlyMemory<byte> bytes) => throw new NotSupportedException();

        public Task DeleteAsync(string name) => throw new NotSupportedException();

        public Task<IAsyncDisposable> LockAsync() => throw new NotSupportedException();

        public void Dispose() => _root = "";
    }
}
