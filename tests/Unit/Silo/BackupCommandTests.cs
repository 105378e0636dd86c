using System.Net;
using Bayou.Grains.Backups;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.Silo.Commands;
using Bayou.TestKit;
using Google.Protobuf;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary><c>bayou backup</c> to a file, from a server whose answer the test makes.</summary>
public sealed class BackupCommandTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string Target => _directory.File("all.backup");

    [Theory]
    [InlineData("older server", "", "Not one moment.", AdminExitCode.Done)]
    [InlineData("no pause", ".incomplete", "Incomplete.", AdminExitCode.Refused)]
    [InlineData("absent stream", ".incomplete", "Incomplete.", AdminExitCode.Refused)]
    public async Task FileWithARemark_IsNamedAndVerifiedByIt(string reason, string ending, string state, int exitCode)
    {
        var remark = reason switch
        {
            "older server" => BackupRemarks.OlderServer("n2"),
            "no pause" => BackupRemarks.NoMoment,
            _ => BackupRemarks.Missing(new SavedChannel { Name = "orders" }, "its server is down"),
        };
        var saved = await RunAsync(new Generation { Remarks = { remark } }, Target);
        Assert.Equal(exitCode, saved.ExitCode);
        Assert.Contains(remark.Text, saved.Text, StringComparison.Ordinal);

        var verified = await RunAsync(new Generation(), "--verify", Target + ending);
        Assert.Equal(exitCode, verified.ExitCode);
        Assert.StartsWith(state, verified.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SecondBackupToAFile_LeavesThePartOfTheFirst()
    {
        await using var first = File.Create(Target + ".part");
        Assert.Equal(AdminExitCode.Refused, (await RunAsync(new Generation(), Target)).ExitCode);
        Assert.True(File.Exists(Target + ".part"));
    }

    public void Dispose() => _directory.Dispose();

    private static async Task<(int ExitCode, string Text)> RunAsync(Generation end, params string[] arguments)
    {
        using var backup = new MemoryStream();
        var head = new BackupHead { ClusterId = "test-cluster" };
        await BackupPartHeader.WriteAsync(backup, BackupPart.Head, head.ToByteArray(), TestContext.Current.CancellationToken);
        await BackupPartHeader.WriteAsync(backup, BackupPart.End, end.ToByteArray(), TestContext.Current.CancellationToken);
        var outside = CommandEnvironment.OfProcess() with { CreateHttpHandler = () => new Server(backup.ToArray()) };
        await using var said = new StringWriter();
        var exitCode = await AdminCommand.RunAsync(["backup", .. arguments, "--stream", "orders", "--server", "http://127.0.0.1:1"], said, said, outside);
        return (exitCode, said.ToString());
    }

    private sealed class Server(byte[] backup) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK) { Content = new ByteArrayContent(backup) });
    }
}
