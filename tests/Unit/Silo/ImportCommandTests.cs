using Bayou.Silo.StoreCommands;
using Bayou.TestKit;
using Bayou.Unit.Import;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class ImportCommandTests : IDisposable
{
    private readonly StoreFiles _files = new();
    private readonly TemporaryDirectory _directory = new();

    public void Dispose()
    {
        _files.Dispose();
        _directory.Dispose();
    }

    /// <summary>Each message counts 52 bytes, and 93 under a key. A limit of 104 had dropped the first one, which is still in the file.</summary>
    [Fact]
    public async Task ChannelThatEncryptionWouldOverfill_IsRefusedWithALimitThatIsEnough()
    {
        _files.WriteSlice("foo", 1, new StoreBytes().AddMessage(1, [1], timestamp: 1).AddMessage(2, [2], timestamp: 1).AddMessage(3, [3], timestamp: 1));
        const string Key = "encrypt: true, encryption_key: \"a key for the new store\"";
        Assert.Equal((0, ""), await ImportAsync(104, "", "--dry-run"));

        var (exitCode, error) = await ImportAsync(104, Key);
        Assert.Equal(1, exitCode);
        Assert.EndsWith("Raise max_bytes in the configuration first: to 279 for foo.\n", error, StringComparison.Ordinal);
        Assert.Equal(1, (await ImportAsync(278, Key, "--dry-run")).ExitCode);
        Assert.Equal((0, ""), await ImportAsync(279, Key));
    }

    private async Task<(int ExitCode, string Error)> ImportAsync(int maxBytes, string settings, params string[] flags)
    {
        var text = $"streaming {{ id: sample, store: file, dir: \"{_directory.File("new")}\", store_limits {{ max_bytes: {maxBytes} }}, {settings} }}";
        await using var error = new StringWriter();
        var exitCode = await ImportCommand.RunAsync(
            ["--from", _files.Path, .. flags, "-c", Loading.ConfFile], Loading.With((Loading.ConfFile, text)), TextWriter.Null, error);
        return (exitCode, error.ToString());
    }
}
