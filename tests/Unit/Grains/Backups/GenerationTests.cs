using Bayou.Grains.Backups;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Silo.Administration;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.Commands;
using Bayou.TestKit;
using Bayou.Unit.Storage;
using Google.Protobuf;
using Xunit;

namespace Bayou.Unit.Grains.Backups;

/// <summary>Generations of a cluster whose servers fail. This class is the cluster and the place of the backups.</summary>
public sealed class GenerationTests : IBackupSource, IBackupFolder, IAsyncDisposable
{
    private const string Cache = "cache";

    private readonly Dictionary<string, byte[]> _files = [];
    private readonly List<string> _released = [];
    private ulong _last = 3;
    private int _pinCount;
    private int _lostPins;
    private bool _isAbsent;
    private bool _failsToRead;
    private bool _hasOlderServer;
    private int _failingPin;
    private string? _unreadable;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ChannelThatCannotBeRead_IsCarriedOverAndNamed(bool isKnownAtOnce)
    {
        Assert.Empty((await AddAsync()).Generation.Remarks);
        (_last, _isAbsent, _failsToRead) = (5, isKnownAtOnce, !isKnownAtOnce);
        await AddAsync();
        var added = await AddAsync();
        var remark = Assert.Single(added.Generation.Remarks);
        Assert.Equal(("The channel cache is as it was at 1970-01-01 00:00:01Z: its server is down.", true), (remark.Text, remark.IsFault));
        Assert.Equal((1, 3L + 5), (added.Removed, (await ReadAsync(added.Generation)).Messages));
        Assert.Equal(["1", "2", "3"], _released);
    }

    [Fact]
    public async Task GenerationThatLacksAChannel_PushesNoOlderOneOut()
    {
        await AddAsync();
        _files[_files.Keys.Single(static name => name.StartsWith("generations", StringComparison.Ordinal))][0] ^= 1;
        _isAbsent = true;
        var added = await AddAsync();
        Assert.Equal("The channel cache is missing: its server is down.", Assert.Single(added.Generation.Remarks).Text);
        Assert.Equal((0, "orders"), (added.Removed, Assert.Single(added.Generation.Streams)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task NewestGenerationThatIsDamagedOrNotRead_LetsNoOtherPatternPushItOut(bool isDamaged)
    {
        var repository = new BackupRepository(this);
        await repository.AddAsync(this, ">", keep: 2, static _ => { });
        var newest = $"generations/{(await repository.AddAsync(this, ">", keep: 2, static _ => { })).Generation.Name}";
        _files[newest][0] ^= (byte)(isDamaged ? 1 : 0);
        _unreadable = isDamaged ? null : newest;
        await Assert.ThrowsAnyAsync<IOException>(() => repository.AddAsync(this, "orders", keep: 1, static _ => { }));
        Assert.Equal(2, _files.Keys.Count(static name => name.StartsWith("generations", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public async Task LostPin_LeadsToAnotherTry_AndIsNamedAfterTheLast(int losses, bool isNamed)
    {
        _lostPins = losses;
        var added = await AddAsync();
        Assert.Equal(3, _pinCount);
        Assert.Equal(isNamed, added.Generation.Remarks.Any(static remark => remark.IsFault && remark.Text.Contains(Cache, StringComparison.Ordinal)));
        Assert.Equal(6, (await ReadAsync(added.Generation)).Messages);
    }

    [Fact]
    public async Task WorseGenerations_PushNoBetterOneOut_UntilAGoodOneFollows()
    {
        var good = (await AddAsync()).Generation;
        (_last, _hasOlderServer) = (4, true);
        await AddAsync();
        var complete = (await AddAsync()).Generation;
        (_last, _isAbsent) = (5, true);
        await AddAsync();
        var incomplete = (await AddAsync()).Generation;
        Assert.Equal([good.Name, complete.Name, incomplete.Name], await new BackupRepository(this).ListAsync());
        Assert.Equal((6L, 8L), ((await ReadAsync(good)).Messages, (await ReadAsync(complete)).Messages));

        (_hasOlderServer, _isAbsent) = (false, false);
        Assert.Equal(3, (await AddAsync()).Removed);
    }

    [Fact]
    public async Task SecondTryThatFails_LeavesTheFirst()
    {
        (_lostPins, _failingPin) = (1, 2);
        var warnings = new List<string>();
        var added = await new BackupRepository(this).AddAsync(this, ">", keep: 1, warnings.Add);
        Assert.Equal(6, (await ReadAsync(added.Generation)).Messages);
        Assert.Contains("later time", Assert.Single(added.Generation.Remarks).Text, StringComparison.Ordinal);
        Assert.EndsWith("No answer.", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false, "good", AdminExitCode.Done)]
    [InlineData(true, false, "not one moment", AdminExitCode.Done)]
    [InlineData(false, true, "incomplete", AdminExitCode.Refused)]
    public async Task Verify_NamesTheStateOfTheNewest_AndFailsIfThatIsIncomplete(bool hasOlderServer, bool isAbsent, string state, int exitCode)
    {
        using var directory = new TemporaryDirectory();
        using var folder = new DirectoryFolder(directory.Path);
        await new BackupRepository(folder).AddAsync(this, ">", keep: 2, static _ => { });
        (_hasOlderServer, _isAbsent) = (hasOlderServer, isAbsent);
        await new BackupRepository(folder).AddAsync(this, ">", keep: 2, static _ => { });
        await using var output = new StringWriter();
        Assert.Equal(exitCode, await AdminCommand.RunAsync(["backup", "--verify", directory.Path], output, TextWriter.Null));
        Assert.EndsWith(state, output.ToString().TrimEnd(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task OtherMessagesUnderTheSameSequences_AreNeitherGoodNorRestored()
    {
        var generation = (await AddAsync()).Generation;
        generation.Content.Channels[0].Pieces[0] = generation.Content.Channels[1].Pieces[0];
        const string Fault = "The messages of channel cache are not those that were saved: their digest differs.";
        Assert.Equal([Fault], await generation.VerifyAsync([]));
        Assert.Equal(Fault, (await Assert.ThrowsAsync<IOException>(() => ReadAsync(generation))).Message);
    }

    public void Dispose() => _files.Clear();

    ValueTask IAsyncDisposable.DisposeAsync() => ValueTask.CompletedTask;

    Task<ReadOnlyMemory<byte>> IBackupSource.ListAsync(string pattern) => Answer(List());

    Task<ReadOnlyMemory<byte>> IBackupSource.PinAsync(string pattern)
    {
        var listed = ++_pinCount == _failingPin ? throw new HttpRequestException("No answer.") : List();
        listed.Remarks.Add(_hasOlderServer ? [BackupRemarks.OlderServer("n2")] : []);
        return Answer(listed);
    }

    Task<ReadOnlyMemory<byte>> IBackupSource.CaptureAsync(string channel, ulong group, string? pin) =>
        channel == Cache && pin is not null && _pinCount <= _lostPins
            ? Task.FromResult(ReadOnlyMemory<byte>.Empty)
            : Answer(new ChannelState { Name = channel, FirstSequence = 1, LastSequence = _last, NextNumber = 1 });

    /// <summary>Each read begins with the first message, as one may after a compaction.</summary>
    Task<ReadOnlyMemory<byte>> IBackupSource.ReadAsync(string channel, ulong group, ulong first, ulong last, string? pin) => channel == Cache && _failsToRead
        ? throw new ChannelNotReadException("its server is down")
        : Task.FromResult(StoreFixture.Batch(1, count: (int)first, timestamp: (long)group).Bytes);

    Task IBackupSource.ReleaseAsync(string backup)
    {
        _released.Add(backup);
        return Task.CompletedTask;
    }

    Task<Dictionary<string, long>> IBackupFolder.ListAsync(string folder) => Task.FromResult(_files
        .Where(file => file.Key.StartsWith(folder, StringComparison.Ordinal)).ToDictionary(static file => file.Key, static file => file.Value.LongLength));

    Task<byte[]?> IBackupFolder.ReadAsync(string name) =>
        name == _unreadable ? throw new IOException("The download broke off.") : Task.FromResult(_files.GetValueOrDefault(name));

    Task IBackupFolder.WriteAsync(string name, ReadOnlyMemory<byte> bytes) => Task.FromResult(_files[name] = bytes.ToArray());

    Task IBackupFolder.DeleteAsync(string name) => Task.FromResult(_files.Remove(name));

    Task<IAsyncDisposable> IBackupFolder.LockAsync() => Task.FromResult<IAsyncDisposable>(this);

    private static Task<ReadOnlyMemory<byte>> Answer(IMessage message) => Task.FromResult<ReadOnlyMemory<byte>>(message.ToByteArray());

    private static async Task<BackupSummary> ReadAsync(SavedGeneration generation)
    {
        using var file = new MemoryStream();
        await generation.WriteAsync(file, isStateFirst: false, TestContext.Current.CancellationToken);
        file.Position = 0;
        return new BackupReader(file).ReadToEnd();
    }

    private Task<AddedGeneration> AddAsync() => new BackupRepository(this).AddAsync(this, ">", keep: 1, static _ => { });

    private Generation List() => new()
    {
        Head = new BackupHead { TakenAt = _pinCount * 1000 },
        Id = $"{_pinCount}",
        Channels =
        {
            new SavedChannel { Name = Cache, Stream = Cache, Group = 1, Pin = _isAbsent ? "" : "pin", Absence = _isAbsent ? "its server is down" : "" },
            new SavedChannel { Name = "orders", Stream = "orders", Group = 2, Pin = "pin" },
        },
    };
}
