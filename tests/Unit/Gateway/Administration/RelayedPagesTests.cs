using System.Text;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Pages that a server runs for a gateway.</summary>
public sealed class RelayedPagesTests : IAsyncDisposable
{
    private static readonly ClientRequest Request = new("slow.page", "A client", IsAdministrator: true, "?");

    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource<string> _text = new();
    private readonly Guid _id = Guid.NewGuid();
    private readonly WebApplication _app;
    private readonly LocalPages _pages;

    public RelayedPagesTests()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore();
        _app = builder.Build();
        _app.MapGet("/bayou/slow/page", async context => await context.Response.WriteAsync(await _text.Task, context.RequestAborted))
            .WithMetadata(new EndpointContent(EndpointKind.Page, typeof(string)));
        _pages = new LocalPages(_app.Services, _time, NullLogger<ClientRequests>.Instance);
        _pages.Use(_app);
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    /// <summary>The rights of a user depend on the kind.</summary>
    [Fact]
    public void Gateway_KnowsTheKindOfEachEndpoint() => Assert.Equal(
        new AdministrationPort().Contents().ToDictionary(static one => LocalPages.NameOf(one.Path), static one => one.Content.Kind), RemotePages.ReadKinds());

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
