using Bayou.Gateway.Logins.Operators;
using Bayou.TestKit;
using Microsoft.Win32.SafeHandles;
using Xunit;

namespace Bayou.Unit.Gateway;

public sealed class AccountFolderTests
{
    [Fact]
    public void NameOfEachNewFolder_IsSynced()
    {
        using var directory = new TemporaryDirectory();
        var (parent, sync) = (directory.File("parent"), new SyncedFolders());
        var accounts = Path.Combine(parent, "accounts");
        AccountDirectory.Write(accounts, [], sync);
        Assert.Equal([directory.Path, parent, accounts], sync.Paths);
    }

    private sealed class SyncedFolders : IFileSync
    {
        public SortedSet<string> Paths { get; } = new(StringComparer.Ordinal);

        public void SyncFile(SafeFileHandle file, string path) => throw new NotSupportedException("No account is written.");

        public void SyncFolder(string path) => Paths.Add(path);
    }
}
