using Bayou.Storage.Disk;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Storage;

/// <summary>Two servers on one directory of a file system without locks. Each step of one happens while the other waits.</summary>
public sealed class OwnerFileTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("bayou-owner-").FullName;
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void DirectoryOfARunningServer_IsRefusedToTheNextByName()
    {
        using var first = Claim("first");
        var refusal = Assert.Throws<DirectoryInUseException>(() => Claim("second", meanwhile: () => first.FindSuccessor()));
        Assert.Contains("held by first", refusal.Message, StringComparison.Ordinal);
        Assert.Null(first.FindSuccessor());
    }

    [Fact]
    public void DirectoryOfAServerThatWasKilled_GoesToTheNext()
    {
        Claim("first").Dispose();
        using var second = Claim("second");
        Assert.Null(second.FindSuccessor());
    }

    [Fact]
    public void ServerThatStoodStill_LearnsThatItHasASuccessor()
    {
        using var first = Claim("first");
        using var second = Claim("second");
        Assert.Equal("held by second", first.FindSuccessor());
        Assert.Null(second.FindSuccessor());
        second.Confirm();
    }

    /// <summary>The successor may have read the directory before, so no client may be told that the messages are stored.</summary>
    [Fact]
    public void SyncOfAServerThatHasASuccessor_Fails()
    {
        using var first = Claim("first");
        first.Confirm();
        using var second = Claim("second");
        Assert.Throws<DirectoryInUseException>(first.Confirm);
    }

    [Fact]
    public void OfTwoThatStartTogether_OneGetsTheDirectory()
    {
        OwnerFile? second = null;
        Assert.Throws<DirectoryInUseException>(() => Claim("first", meanwhile: () => second ??= Claim("second")));
        Assert.Null(second!.FindSuccessor());
        second.Dispose();
    }

    /// <summary>A network file system that hangs does so for both servers, and the one that has the directory may continue a moment later.</summary>
    [Fact]
    public void WaitThatWasHeldUp_StartsOver()
    {
        using var first = Claim("first");
        var looks = 0;
        Assert.Throws<DirectoryInUseException>(() => Claim("second", meanwhile: () =>
        {
            looks++;
            if (looks == 8)
            {
                _time.Advance(TimeSpan.FromMinutes(1));
            }
            else if (looks == 10)
            {
                first.FindSuccessor();
            }
        }));
    }

    [Fact]
    public void FileThatWasRemoved_IsWrittenAgainForTheNext()
    {
        using var first = Claim("first");
        File.Delete(Path.Combine(_root, "OWNER"));
        Assert.Null(first.FindSuccessor());
        Assert.Throws<DirectoryInUseException>(() => Claim("second", meanwhile: () => first.FindSuccessor()));
    }

    private OwnerFile Claim(string server, Action? meanwhile = null) => OwnerFile.Claim(_root, server, _time, interval =>
    {
        _time.Advance(interval);
        meanwhile?.Invoke();
    });
}
