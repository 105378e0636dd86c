using System.Net;
using Bayou.Grains.Backups;
using Bayou.Silo.BackupPlaces;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class BucketFolderTests : IDisposable
{
    private const string Lock = "folder/lock";

    private readonly FakeTimeProvider _time = new();
    private readonly MemoryBucket _s3;
    private readonly BucketFolder _folder;

    public BucketFolderTests()
    {
        _s3 = new MemoryBucket(_time);
        _folder = new BucketFolder("s3://bucket/folder", _s3, _time, TestContext.Current.CancellationToken);
    }

    public void Dispose()
    {
        _folder.Dispose();
        _s3.Dispose();
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 10)]
    [InlineData(false, -10)]
    public async Task LockOfABackupThatWasKilled_EndsAfterFiveMinutes(bool lacksIfMatch, int minutesAhead)
    {
        (_s3.LacksIfMatch, _s3.ClockOffset) = (lacksIfMatch, TimeSpan.FromMinutes(minutesAhead));
        _s3.Store(Lock, [], owner: null);
        _time.Advance(TimeSpan.FromSeconds(299));
        Assert.StartsWith("Another backup is writing here.", (await Assert.ThrowsAsync<IOException>(_folder.LockAsync)).Message, StringComparison.Ordinal);

        _time.Advance(TimeSpan.FromSeconds(1));
        await using (await _folder.LockAsync())
        {
            await Assert.ThrowsAsync<IOException>(_folder.LockAsync);
        }

        Assert.False(_s3.Has(Lock));
    }

    [Fact]
    public async Task LockThatWasStoredDespiteAnError_IsKnownAsItsOwn()
    {
        _s3.RepeatsPuts = true;
        await (await _folder.LockAsync()).DisposeAsync();
        Assert.False(_s3.Has(Lock));
    }

    [Fact]
    public async Task ExpiredLock_GoesToOneOfTwoBackups()
    {
        _s3.Store(Lock, [], owner: null);
        _time.Advance(TimeSpan.FromMinutes(5));
        _s3.AfterNextLook = () => _s3.Store(Lock, [1], owner: "quicker");
        await Assert.ThrowsAsync<IOException>(_folder.LockAsync);
    }

    [Fact]
    public async Task BackupThatHasLostItsLock_DeletesNothing_NotEvenTheLock()
    {
        _s3.Store("folder/piece", [], owner: null);
        await using (await _folder.LockAsync())
        {
            _s3.Store(Lock, [1], owner: "other");
            _time.Advance(TimeSpan.FromMinutes(5));
            var refusal = await Assert.ThrowsAsync<IOException>(() => _folder.DeleteAsync("piece"));
            Assert.StartsWith("This backup has lost its lock", refusal.Message, StringComparison.Ordinal);
        }

        Assert.True(_s3.Has(Lock) && _s3.Has("folder/piece"));
    }

    [Fact]
    public async Task LockThatMayNotBeDeleted_IsFreeAtOnce()
    {
        _s3.DeleteRefusal = HttpStatusCode.Forbidden;
        await (await _folder.LockAsync()).DisposeAsync();
        await using (await _folder.LockAsync())
        {
            await Assert.ThrowsAsync<IOException>(_folder.LockAsync);
        }
    }

    [Fact]
    public async Task DownloadThatBreaksOff_IsTriedAgain_AndIsNoDamage()
    {
        _s3.Store("folder/generations/2026-01-31T140000Z", [1, 2, 3], owner: null);
        _s3.BrokenDownloads = 3;
        Assert.Equal([1, 2, 3], await _folder.ReadAsync("generations/2026-01-31T140000Z"));

        _s3.BrokenDownloads = 4;
        await Assert.ThrowsAsync<BackupNotReadException>(() => new BackupRepository(_folder).OpenAsync("2026-01-31T140000Z"));
    }

    [Fact]
    public async Task DownloadThatGoesSilent_IsTriedAgain()
    {
        _s3.Store("folder/piece", [1, 2, 3], owner: null);
        _s3.SilentDownloads = 3;
        Assert.Equal([1, 2, 3], await _folder.ReadAsync("piece"));
    }

    /// <summary>A backup that waited for ever would go on renewing its lock, and so keep all later ones out.</summary>
    [Theory]
    [InlineData("list")]
    [InlineData("read")]
    [InlineData("write")]
    [InlineData("delete")]
    [InlineData("lock")]
    [InlineData("unlock")]
    public async Task RequestWithoutAnAnswer_Fails(string request)
    {
        var held = request == "unlock" ? await _folder.LockAsync() : null;
        _s3.Store("folder/piece", [], owner: null);
        _s3.IsSilent = true;
        var asked = request switch
        {
            "list" => _folder.ListAsync("pieces"),
            "read" => _folder.ReadAsync("piece"),
            "write" => _folder.WriteAsync("piece", new byte[1]),
            "delete" => _folder.DeleteAsync("piece"),
            "lock" => _folder.LockAsync(),
            _ => held!.DisposeAsync().AsTask(),
        };
        Assert.Contains("has not ended within", (await Assert.ThrowsAsync<IOException>(() => asked)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public async Task List_HasAllPages(int count)
    {
        var names = Enumerable.Range(0, count).Select(static number => $"pieces/{number}").ToList();
        names.ForEach(name => _s3.Store($"folder/{name}", [], owner: null));
        Assert.Equal(names, (await _folder.ListAsync("pieces")).Keys.Order(StringComparer.Ordinal));
    }
}
