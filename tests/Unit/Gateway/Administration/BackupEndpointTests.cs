using System.Text.Json;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

public sealed class BackupEndpointTests
{
    private const string Path = "/bayou/backup";

    [Theory]
    [InlineData("", ">")]
    [InlineData("?channel=orders.*", "orders.*")]
    public async Task File_HasTheChannelsThatWereAskedFor(string query, string pattern)
    {
        var (status, content) = await new AdministrationPort().SendAsync("POST", Path, query);
        Assert.Equal((200, pattern), (status, content.GetString()));
    }

    [Theory]
    [InlineData("?channel=a..b", "127.0.0.1", null, 400)]
    [InlineData("", "10.0.0.1", null, 403)]
    [InlineData("", "127.0.0.1", "http://elsewhere", 403)]
    public async Task Request_IsRefusedWithAReason(string query, string remote, string? origin, int expected)
    {
        var (status, content) = await new AdministrationPort().SendAsync("POST", Path, query, origin: origin, remote: remote);
        Assert.Equal(expected, status);
        Assert.Equal(JsonValueKind.String, content.GetProperty("error").ValueKind);
    }

    [Theory]
    [InlineData(false, "nobody leads")]
    [InlineData(true, "No answer in time.")]
    public async Task ClusterThatCannotAnswer_IsSaidBeforeTheFileBegins_WithoutAStack(bool isLate, string expected)
    {
        const string Message = "nobody leads\n   at Orleans.Runtime";
        var port = new AdministrationPort { Backups = new() { Failure = isLate ? new TimeoutException(Message) : new IOException(Message) } };
        var (status, content) = await port.SendAsync("POST", Path);
        Assert.Equal((503, "Not to be read now: " + expected), (status, content.GetProperty("error").GetString()));
    }
}
