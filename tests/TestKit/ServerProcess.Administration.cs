using System.Globalization;
using System.Net;
using System.Text.Json;

namespace Bayou.TestKit;

/// <summary>Administration of the server: the pages of its monitoring port, and the program's own commands.</summary>
public sealed partial class ServerProcess
{
    private static readonly HttpClient Http = new();
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private Task _lastScrape = Task.CompletedTask;

    /// <summary>A page of the monitoring port, such as <c>/streaming/serverz</c>.</summary>
    public async Task<JsonElement> GetPageAsync(string page) =>
        await TryGetPageAsync(page) ?? throw new InvalidOperationException($"There is no page {page}.");

    /// <summary>A page; null where there is none.</summary>
    public async Task<JsonElement?> TryGetPageAsync(string page)
    {
        using var answer = await Http.GetAsync(new Uri(Monitoring, page));
        if (answer.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }

        var text = await answer.Content.ReadAsStringAsync();
        return answer.IsSuccessStatusCode
            ? JsonElement.Parse(text)
            : throw new HttpRequestException($"{page} answers {(int)answer.StatusCode}: {text}", inner: null, answer.StatusCode);
    }

    /// <summary>Waits until <c>/healthz</c> no longer answers 503.</summary>
    public async Task WaitUntilHealthyAsync()
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            try
            {
                await GetPageAsync("/healthz");
                return;
            }
            catch (HttpRequestException failure) when (failure.StatusCode == HttpStatusCode.ServiceUnavailable && !timeout.IsCancellationRequested)
            {
                await Task.Delay(Pause);
            }
        }
    }

    /// <summary>Waits for a page with the expected content, by reading it again and again.</summary>
    public async Task<JsonElement> WaitForPageAsync(string page, Predicate<JsonElement> isRight)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            var shown = await TryGetPageAsync(page);
            if (shown is { } content && isRight(content))
            {
                return content;
            }

            if (timeout.IsCancellationRequested)
            {
                throw new TimeoutException($"{page} did not come to be as expected: {shown}");
            }

            await Task.Delay(Pause);
        }
    }

    /// <summary>Runs a command such as <c>channel list</c> against the server; it must end with this exit code. Returns its output.</summary>
    public async Task<string> AdministerAsync(string command, int exitCode = 0)
    {
        (var found, var text) = await Programs.TryAsync([ServerProgram.Path, .. command.Split(' '), "--server", Monitoring.ToString()]);
        return found == exitCode ? text : throw new InvalidOperationException($"bayou {command}: exit code {found}\n{text}\n{Log}");
    }

    /// <summary>The value in the one line of the metrics that has a text.</summary>
    public async Task<double> ReadMetricAsync(string text)
    {
        var lines = (await ScrapeAsync()).Split('\n');
        var found = lines.Single(line => line is not ['#', ..] && line.Contains(text, StringComparison.Ordinal));
        return double.Parse(found.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    /// <summary>One scrape at a time: the exporter gives a scrape that meets another one the figures of that, which may be from before the call.</summary>
    private async Task<string> ScrapeAsync()
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await Interlocked.Exchange(ref _lastScrape, turn.Task);
            using var http = new HttpClient();
            return await http.GetStringAsync(new Uri(Monitoring, "/metrics"));
        }
        finally
        {
            turn.SetResult();
        }
    }
}
