using Bayou.Gateway.Logins.Operators;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway;

public sealed class AccountFolderTests
{
    [Fact]
    public void NewFolder_IsMadeDurably_BeforeItIsSynced()
    {
        using var directory = new TemporaryDirectory();
        var (accounts, sync) = (directory.File("accounts"), new SyncedFolders());
        Assert.Null(new AccountDirectory(sync, accounts).Write(accounts: []));
        Assert.Equal([$"create {accounts}", $"sync {accounts}"], sync.Calls);
    }

    private sealed class SyncedFolders : AccountFiles
    {
        public List<string> Calls { get; } = [];

        public override void CreateFolder(string path) => Calls.Add($"create {path}");

        public override void SyncFile(string path) => throw new NotSupportedException("No account is written.");

        public override void SyncFolder(string path) => Calls.Add($"sync {path}");
    }
}
