using System.Net;
using Bayou.Grains.Backups;
using Bayou.Grains.Channels.Log;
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
    private bool _isEmpty;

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

    [Theory]
    [InlineData("TYPO", false, AdminExitCode.Refused)]
    [InlineData("TYPO", true, AdminExitCode.Refused)]
    [InlineData(">", true, AdminExitCode.Refused)]
    [InlineData(">", false, AdminExitCode.Done)]
    public async Task BackupOfNothing_IsRefused_UnlessTheClusterHasNeverHadAnything(string pattern, bool hasOlderFile, int exitCode)
    {
        if (hasOlderFile)
        {
            await RunAsync(new Generation(), Target);
        }

        _isEmpty = true;
        for (var run = 0; run < 2; run++)
        {
            Assert.Equal(exitCode, (await RunAsync(new Generation(), Target, "--stream", pattern)).ExitCode);
        }

        var verified = await RunAsync(new Generation(), "--verify", Target);
        Assert.Equal(hasOlderFile, verified.Text.StartsWith("Good. Channels: 1,", StringComparison.Ordinal));
        Assert.False(File.Exists(Target + ".part"));
    }

    [Fact]
    public async Task NewFile_HasTheModeOfTheOneThatItReplaces()
    {
        if (!OperatingSystem.IsWindows())
        {
            await RunAsync(new Generation(), Target);
            File.SetUnixFileMode(Target, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            Assert.Equal(AdminExitCode.Done, (await RunAsync(new Generation(), Target)).ExitCode);
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Target));
        }
    }

    [Theory]
    [InlineData("link")]
    [InlineData("named pipe")]
    public async Task NameThatIsNoPlainFile_IsNotReplaced(string kind)
    {
        if (!OperatingSystem.IsWindows())
        {
            await RunAsync(new Generation(), _directory.File("older"));
            await Programs.RunAsync(kind == "link" ? ["ln", "-s", "older", Target] : ["mkfifo", Target]);
            Assert.Equal(AdminExitCode.Refused, (await RunAsync(new Generation(), Target)).ExitCode);
            await Programs.RunAsync(["test", kind == "link" ? "-L" : "-p", Target]);
        }
    }

    [Fact]
    public async Task EmptyFile_IsReplaced()
    {
        await File.WriteAllBytesAsync(Target, [], TestContext.Current.CancellationToken);
        Assert.Equal(AdminExitCode.Done, (await RunAsync(new Generation(), Target)).ExitCode);
    }

    [Theory]
    [InlineData]
    [InlineData("--keep", "3")]
    public async Task KeepBesideAFile_IsSaidToHaveNoEffect(params string[] more)
    {
        var (exitCode, text) = await RunAsync(new Generation(), [Target, .. more]);
        Assert.Equal((AdminExitCode.Done, more.Length > 0), (exitCode, text.Contains("--keep", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task DirectoryInPlaceOfAFile_IsPointedToItsOption() =>
        Assert.Contains("--to", (await RunAsync(new Generation(), _directory.Path)).Text, StringComparison.Ordinal);

    public void Dispose() => _directory.Dispose();

    private async Task<(int ExitCode, string Text)> RunAsync(Generation end, params string[] arguments)
    {
        using var backup = new MemoryStream();
        var head = new BackupHead { ClusterId = "test-cluster" };
        await BackupPartHeader.WriteAsync(backup, BackupPart.Head, head.ToByteArray(), TestContext.Current.CancellationToken);
        if (!_isEmpty)
        {
            var state = new ChannelState { Name = "orders", FirstSequence = 1, NextNumber = 1 };
            await BackupPartHeader.WriteStartAsync(backup, new SavedChannel { Name = state.Name }, TestContext.Current.CancellationToken);
            await BackupPartHeader.WriteAsync(backup, BackupPart.State, state.ToByteArray(), TestContext.Current.CancellationToken);
        }

        await BackupPartHeader.WriteAsync(backup, BackupPart.End, end.ToByteArray(), TestContext.Current.CancellationToken);
        var outside = CommandEnvironment.OfProcess() with { CreateHttpHandler = () => new Server(backup.ToArray()) };
        await using var said = new StringWriter();
        var exitCode = await AdminCommand.RunAsync(["backup", .. arguments, "--server", "http://127.0.0.1:1"], said, said, outside);
        return (exitCode, said.ToString());
    }

    private sealed class Server(byte[] backup) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK)
            {
                Content = request.RequestUri!.Segments[^1] == "saved" ? new StringContent("{}") : new ByteArrayContent(backup),
            });
    }
}
