using System.Text;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Interfaces;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Pages that a server runs for a gateway.</summary>
public sealed class RelayedPagesTests : IAsyncDisposable
{
    private static readonly ClientRequest Request = new("backup", "A client", IsAdministrator: true, "?");

    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource<string> _text = new();
    private readonly Guid _id = Guid.NewGuid();
    private readonly ServiceProvider _services;
    private readonly LocalPages _pages;

    public RelayedPagesTests()
    {
        _services = new AdministrationPort { Backups = new() { Content = _text.Task } }.Services();
        _pages = new LocalPages(_services.GetRequiredService<AdministrationResponder>(), _time, NullLogger<ClientRequests>.Instance);
    }

    public ValueTask DisposeAsync() => _services.DisposeAsync();

    /// <summary>A released gateway passes an administrator's text on unread, and a newer one may know more operations.</summary>
    [Theory]
    [InlineData("groups", "?state=&offset=0", 200)]
    [InlineData("groups", "?state=sad", 400)]
    [InlineData("channels.purge", """{"channel": "orders", "later": true}""", 400)]
    [InlineData("channels.later", "{}", 404)]
    public async Task RequestOfAnotherVersion_IsAnswered(string page, string text, int status) =>
        Assert.Equal(status, (await _pages.ReadAsync(_id, Request with { Page = page, Text = text }))!.Status);

    [Fact]
    public async Task DownloadThatFails_IsBrokenOff()
    {
        _text.SetException(new IOException("No leader."));
        var part = (await _pages.ReadAsync(_id, Request))!;
        Assert.Equal((503, true), (part.Status, part.IsLast));
    }

    [Fact]
    public async Task SlowPage_OutlastsACall()
    {
        var first = _pages.ReadAsync(_id, Request);
        _time.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(await first);

        _text.SetResult("done");
        var part = (await _pages.ReadAsync(_id, request: null))!;
        Assert.Equal((200, "done", true), (part.Status, Encoding.UTF8.GetString(part.Bytes), part.IsLast));
    }

    [Theory]
    [InlineData(34, 200)]
    [InlineData(35, 503)]
    public async Task RestOfAnAnswer_IsKeptForALimitedTime(int seconds, int status)
    {
        _text.SetResult(new string('x', 300_000));
        Assert.False((await _pages.ReadAsync(_id, Request))!.IsLast);

        _time.Advance(TimeSpan.FromSeconds(seconds));
        Assert.Equal(status, (await _pages.ReadAsync(_id, request: null))!.Status);
    }
}
