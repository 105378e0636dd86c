using Bayou.Gateway.Logins.Operators;
using Bayou.TestKit;
using Microsoft.Win32.SafeHandles;
using Xunit;

namespace Bayou.Unit.Gateway;

public sealed class AccountFolderTests
{
    [Fact]
    public void NewFolder_IsMadeDurably_BeforeItIsSynced()
    {
        using var directory = new TemporaryDirectory();
        var (accounts, sync) = (directory.File("accounts"), new SyncedFolders());
        AccountDirectory.Write(accounts, [], sync);
        Assert.Equal([$"create {accounts}", $"sync {accounts}"], sync.Calls);
    }

    private sealed class SyncedFolders : IFileSync
    {
        public List<string> Calls { get; } = [];

        public void CreateFolder(string path) => Calls.Add($"create {path}");

        public void SyncFile(SafeFileHandle file, string path) => throw new NotSupportedException("No account is written.");

        public void SyncFolder(string path) => Calls.Add($"sync {path}");
    }
}
