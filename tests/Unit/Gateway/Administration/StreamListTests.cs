using System.Text.Json;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Interfaces.Administration;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Lists and histories of streams, channels and their readers.</summary>
public sealed class StreamListTests
{
    private static readonly ReaderCount Late = new() { Number = 1, Name = "late", IsConsumer = true, Lag = 900 };
    private static readonly ReaderCount Stuck = new() { Number = 2, Name = "stuck", IsConsumer = true, Pending = 1, Idle = TimeSpan.FromDays(2) };

    private readonly AdministrationPort _port = new()
    {
        Channels = new()
        {
            Counted =
            [
                Stream("ORDERS", 10, Late, Stuck),
                Stream("audit", 30),
                Stream("ЗАКАЗЫ", 20),
                new("*LOST", "LOST", IsStream: true, [], 3, Count: null),
                new("orders", "orders", IsStream: false, [], 3, new ChannelCount("orders", 1, 1, 1, 1, [new ReaderCount { Number = 1, Name = "keeper" }])),
            ],
        },
    };

    [Theory]
    [InlineData("", "audit LOST ORDERS ЗАКАЗЫ")]
    [InlineData("?sort=messages&order=desc", "audit ЗАКАЗЫ ORDERS LOST")]
    [InlineData("?sort=max_lag&order=desc&limit=2", "ORDERS audit")]
    [InlineData("?offset=3", "ЗАКАЗЫ")]
    [InlineData("?search=rde", "ORDERS")]
    [InlineData("?search=%D0%BA%D0%B0%D0%B7", "ЗАКАЗЫ")]
    [InlineData("?search=audit.*", "audit")]
    [InlineData("?protocol=stan", "orders")]
    public async Task Streams_are_filtered_sorted_and_paged(string query, string expected) =>
        Assert.Equal(expected, Join((await _port.SendAsync("GET", "/bayou/streams", query)).Content.GetProperty("streams"), "name"));

    [Theory]
    [InlineData("?sort=size")]
    [InlineData("?order=up")]
    [InlineData("?protocol=mqtt")]
    public async Task Unknown_value_is_refused_with_the_allowed_ones(string query)
    {
        var (status, content) = await _port.SendAsync("GET", "/bayou/streams", query);
        Assert.Equal(400, status);
        Assert.Contains("Allowed are", content.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("?sort=state&order=desc", "stalled behind")]
    [InlineData("?protocol=stan", "offline")]
    [InlineData("?stream=audit", "")]
    public async Task Stalled_consumer_comes_before_one_that_is_farther_behind(string query, string expected) =>
        Assert.Equal(expected, Join((await _port.SendAsync("GET", "/bayou/consumers", query)).Content.GetProperty("consumers"), "state"));

    [Fact]
    public async Task Stream_that_was_not_counted_has_no_figures_and_is_unavailable()
    {
        var (_, page) = await _port.SendAsync("GET", "/bayou/streams", "?search=LOST");
        Assert.False(page.GetProperty("streams")[0].TryGetProperty("messages", out _));
        var (_, summary) = await _port.SendAsync("GET", "/bayou/summary");
        Assert.Equal((2, 1), (summary.GetProperty("unavailable").GetInt32(), summary.GetProperty("stalled_consumers").GetInt32()));
    }

    [Fact]
    public async Task Summary_names_a_consumer_whose_given_up_messages_wait()
    {
        var waiting = new ReaderCount { Number = 3, Name = "shop", IsConsumer = true, Unfinished = 1, GivenUp = 1 };
        var port = new AdministrationPort { Channels = new() { Counted = [Stream("ORDERS", 10, Late, waiting), Stream("MAIL", 10, waiting)] } };

        var (_, summary) = await port.SendAsync("GET", "/bayou/summary");

        var first = summary.GetProperty("first_stuck");
        Assert.Equal(2, summary.GetProperty("stuck_consumers").GetInt32());
        Assert.Equal(("MAIL", "shop"), (first.GetProperty("stream").GetString(), first.GetProperty("name").GetString()));
        Assert.False((await _port.SendAsync("GET", "/bayou/summary")).Content.TryGetProperty("first_stuck", out _));
    }

    [Fact]
    public void History_has_the_newest_samples_of_each_stream_that_exists()
    {
        var time = new FakeTimeProvider();
        var history = new StreamHistory(time);
        Sample(Stream("A", 100));
        Sample(Stream("A", 150, Late));
        Sample(Stream("A", 150, Late));
        Assert.Equal([0, 10, 0], history.Of("*A").Rates);
        Assert.Equal([0ul, 900ul, 900ul], history.Of("*A").Lags);

        for (var i = 0; i < 2 * StreamHistory.MaxCount; i++)
        {
            Sample(Stream("A", 150, Late));
        }

        Assert.Equal(Enumerable.Repeat(900ul, StreamHistory.MaxCount), history.Of("*A").Lags);
        Sample(Stream("B", 1));
        Assert.Empty(history.Of("*A").Rates);

        void Sample(CountedChannel stream)
        {
            time.Advance(TimeSpan.FromSeconds(5));
            history.Add(new Census([stream], []));
        }
    }

    private static CountedChannel Stream(string name, int messages, params ReaderCount[] readers) =>
        new("*" + name, name, IsStream: true, [name + ".new"], 3, new ChannelCount("*" + name, messages, 0, 1, (ulong)messages, readers) { HasQuorum = true });

    private static string Join(JsonElement rows, string field) => string.Join(' ', rows.EnumerateArray().Select(row => row.GetProperty(field).GetString()));
}
