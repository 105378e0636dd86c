using Xunit;

namespace Bayou.Unit.Gateway.Administration;

public sealed class MirrorEndpointsTests
{
    private readonly AdministrationPort _port = new();

    [Fact]
    public async Task Page_ShowsHowFarEachChannelIs()
    {
        var (status, page) = await _port.SendAsync("GET", "/bayou/mirror");
        Assert.Equal((200, false), (status, page.TryGetProperty("problem", out _)));
        Assert.Equal(
            """{"name":"orders","stage":"copying","last_seq":3,"source_last_seq":5,"lag":2}""",
            string.Concat(page.GetProperty("channels")[0].GetRawText().Where(static sign => !char.IsWhiteSpace(sign))));
    }

    [Theory]
    [InlineData("{}", "all False False")]
    [InlineData("""{"channel": "orders", "force": true, "dry_run": true}""", "orders True True")]
    [InlineData("""{"stream": "A/ORDERS"}""", "stream A/ORDERS False False")]
    public async Task Finish_IsPassedOnAsItWasMeant(string body, string asked)
    {
        var (status, answer) = await _port.SendAsync("POST", "/bayou/mirror/finish", body: body);
        Assert.Equal((409, "Messages are still to come."), (status, answer.GetProperty("error").GetString()));
        Assert.Equal([asked], _port.Mirror.Asked);
    }
}
