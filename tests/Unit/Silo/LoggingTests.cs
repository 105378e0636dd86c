using System.Net.Sockets;
using System.Text;
using Bayou.Hosting.Logging;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class LoggingTests : IDisposable
{
    private static readonly DateTimeOffset Start = new(2019, 4, 9, 11, 9, 39, TimeSpan.Zero);

    private readonly FakeTimeProvider _time = new(Start.AddTicks(9978930));
    private readonly StringWriter _output = new() { NewLine = "\n" };

    [Theory]
    [InlineData(LogLevel.Trace, "TRC")]
    [InlineData(LogLevel.Debug, "DBG")]
    [InlineData(LogLevel.Information, "INF")]
    [InlineData(LogLevel.Warning, "WRN")]
    [InlineData(LogLevel.Error, "ERR")]
    [InlineData(LogLevel.Critical, "FTL")]
    public async Task ALine_LooksLikeNatsServers(LogLevel level, string name)
    {
        await LogAsync(new LoggingOptions { Debug = true, Trace = true }, "Bayou.Gateway", logger => logger.Log(level, "Server is ready"));

        Assert.Equal($"[77] 2019/04/09 11:09:39.997893 [{name}] Server is ready\n", _output.ToString());
    }

    [Fact]
    public async Task WithoutLogTime_ThereIsNoTime()
    {
        await LogAsync(new LoggingOptions { LogTime = false }, "Bayou.Gateway", logger => logger.LogInformation("x"));

        Assert.Equal("[77] [INF] x\n", _output.ToString());
    }

    [Theory]
    [InlineData(false, "13:09:39.997893")]
    [InlineData(true, "11:09:39.997893")]
    public async Task Time_IsLocalUnlessUtcIsAsked(bool isUtc, string expected)
    {
        _time.SetLocalTimeZone(TimeZoneInfo.CreateCustomTimeZone("test", TimeSpan.FromHours(2), "test", "test"));

        await LogAsync(new LoggingOptions { LogTimeUtc = isUtc }, "Bayou.Gateway", logger => logger.LogInformation("x"));

        Assert.Equal($"[77] 2019/04/09 {expected} [INF] x\n", _output.ToString());
    }

    [Theory]
    [InlineData("Bayou.Grains.ChannelGrain", "STREAM: x")]
    [InlineData("Bayou.Gateway.Stan.Translator", "STREAM: x")]
    [InlineData("Bayou.Storage.Journal", "STREAM: x")]
    [InlineData("Bayou.Gateway.StanLike", "x")]
    [InlineData("Bayou.Silo", "x")]
    [InlineData("Microsoft.Hosting", "Microsoft.Hosting: x")]
    public async Task TheStreamingSide_SignsItsLines(string category, string text)
    {
        await LogAsync(new LoggingOptions { LogTime = false }, category, logger => logger.LogError("x"));

        Assert.Equal($"[77] [ERR] {text}\n", _output.ToString());
    }

    [Theory]
    [InlineData("Bayou.Gateway", "", "INF WRN ERR")]
    [InlineData("Bayou.Gateway", "D", "DBG INF WRN ERR")]
    [InlineData("Bayou.Gateway", "V", "TRC INF WRN ERR")]
    [InlineData("Bayou.Gateway", "SD SV", "INF WRN ERR")]
    [InlineData("Bayou.Grains", "D V", "INF WRN ERR")]
    [InlineData("Bayou.Grains", "SD", "DBG INF WRN ERR")]
    [InlineData("Bayou.Grains", "SV", "TRC INF WRN ERR")]
    [InlineData("Orleans.Runtime", "", "")]
    [InlineData("Microsoft.AspNetCore.Server.Kestrel", "V", "ERR")]
    [InlineData("Orleans.Runtime", "D", "DBG DBG ERR")]
    [InlineData("Bayoux", "", "ERR")]
    public async Task Switches_DecideWhatIsWanted(string category, string switches, string expected)
    {
        var on = switches.Split(' ');
        var options =
            new LoggingOptions
            {
                LogTime = false, Debug = on.Contains("D"), Trace = on.Contains("V"), StreamingDebug = on.Contains("SD"),
                StreamingTrace = on.Contains("SV")
            };

        await LogAsync(options, category, logger =>
        {
            logger.LogTrace("x");
            logger.LogDebug("x");
            logger.LogInformation("x");
            logger.LogWarning("x");
            logger.LogError("x");
        });

        var lines = _output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(expected, string.Join(' ', lines.Select(line => line.Split('[', ']')[3])));
    }

    [Fact]
    public async Task AnException_FollowsItsLine()
    {
        await LogAsync(new LoggingOptions { LogTime = false }, "Bayou.Silo", logger => logger.LogError(new InvalidOperationException("why"), "what"));

        Assert.Equal($"[77] [ERR] what{Environment.NewLine}System.InvalidOperationException: why\n", _output.ToString());
    }

    [Fact]
    public async Task CallThatMeetsALostServer_TakesOneLine()
    {
        var lost = new SiloUnavailableException("gone\n   at Orleans.Runtime");
        await LogAsync(new LoggingOptions { LogTime = false }, "Bayou.Silo", logger => logger.LogError(lost, "what"));

        Assert.Equal("[77] [ERR] what: gone\n", _output.ToString());
    }

    [Fact]
    public async Task AStuckLog_DropsAndCountsInsteadOfBlocking()
    {
        const int Capacity = 4;
        var stuck = new StuckWriter();
        var writer = new LogWriter(new LoggingOptions { LogTime = false }, _ => new TextLog(stuck, 77), _time, Capacity);

        writer.Write(LogLevel.Information, "first");
        await stuck.Reached;
        for (var number = 0; number < Capacity + 3; number++)
        {
            writer.Write(LogLevel.Information, $"line {number}");
        }

        stuck.Release();
        await writer.DisposeAsync();

        Assert.Equal(
            ["[77] [INF] first", "[77] [INF] line 0", "[77] [INF] line 1", "[77] [INF] line 2", "[77] [INF] line 3",
                "[77] [WRN] 3 log lines were dropped because the log could not keep up"],
            stuck.Lines);
    }

    [Fact]
    [Trait("Features", "F6")]
    public async Task Reopening_StartsANewFile()
    {
        var logs = new List<StringWriter>();
        var writer = new LogWriter(
            new LoggingOptions { LogTime = false },
            _ =>
            {
                logs.Add(new StringWriter { NewLine = "\n" });
                return new TextLog(logs[^1], 77);
            },
            _time);

        writer.Reopen();
        await writer.DisposeAsync();

        Assert.Equal(["", "[77] [INF] File log re-opened\n"], logs.Select(log => log.ToString()));
    }

    [Fact]
    public async Task AnotherFile_TakesTheLinesFromThenOn()
    {
        var logs = new Dictionary<string, StringWriter>(StringComparer.Ordinal);
        var options = new LoggingOptions { LogTime = false, LogFile = "old" };
        var writer = new LogWriter(options, current => new TextLog(logs[current.LogFile!] = new StringWriter { NewLine = "\n" }, 77), _time);

        writer.Change(options with { LogFile = "new" });
        writer.Write(LogLevel.Information, "x");
        await writer.DisposeAsync();

        Assert.Equal(("", "[77] [INF] x\n"), (logs["old"].ToString(), logs["new"].ToString()));
    }

    [Fact]
    public async Task AFileThatCannotBeOpened_ChangesNothing()
    {
        var options = new LoggingOptions { LogTime = false };
        await using (
            var provider =
                new ServerLoggerProvider(options, current => current.LogFile is null ? new TextLog(_output, 77) : throw new IOException("full"), _time))
        {
            var logger = provider.CreateLogger("Bayou.Gateway");
            Assert.Throws<IOException>(() => provider.Change(options with { Debug = true, LogFile = "new" }));
            logger.LogDebug("x");
            provider.Change(options with { Debug = true });
            logger.LogDebug("y");
        }

        Assert.Equal("[77] [DBG] y\n", _output.ToString());
    }

    [Fact]
    public async Task ALogFile_IsAppendedToAndCompleteWhenTheHostIsDisposed()
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, "before\n", TestContext.Current.CancellationToken);
            var services = new ServiceCollection().AddLogging(logging => logging.UseServerLog(new LoggingOptions { LogFile = file, LogTime = false }));
            await using (var provider = services.BuildServiceProvider())
            {
                var logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger("Bayou.Silo");
                for (var number = 0; number < 1000; number++)
                {
                    logger.LogInformation("line {Number}", number);
                }
            }

            var lines = await File.ReadAllLinesAsync(file, TestContext.Current.CancellationToken);
            Assert.Equal(1001, lines.Length);
            Assert.Equal(("before", $"[{Environment.ProcessId}] [INF] line 999"), (lines[0], lines[^1]));
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>Other files beside the log stay.</summary>
    [Fact]
    public async Task AFullLogFile_IsPutAside_AndTheOldestGo()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("log");
        await File.WriteAllTextAsync(directory.File("log.mine"), "", TestContext.Current.CancellationToken);
        var options = new LoggingOptions { LogTime = false, LogFile = file, LogFileSizeLimit = 100, LogFileMaxNumber = 3 };
        await using (var log = new RotatedLog(options, static current => new StreamWriter(current.LogFile!, append: true), 77))
        {
            for (var number = 0; number < 5; number++)
            {
                await log.WriteAsync(new LogLine(Start.AddSeconds(number), LogLevel.Information, new string('x', 100)), withTime: false);
                await log.FlushAsync();
            }
        }

        Assert.Equal(
            ["log", "log.2019.04.09.11.09.42.0000000", "log.2019.04.09.11.09.43.0000000", "log.mine"],
            Directory.GetFiles(directory.Path).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        Assert.StartsWith("[77] [INF] Rotated log, backup saved as", await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task ALogFileThatCannotBePutAside_GoesOn()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("log");
        Directory.CreateDirectory($"{file}.2019.04.09.11.09.39.0000000/full");
        await using (var log = new RotatedLog(
            new LoggingOptions { LogTime = false, LogFile = file, LogFileSizeLimit = 10 }, static current => new StreamWriter(current.LogFile!, append: true),
            77))
        {
            foreach (var text in (string[])["first", "second"])
            {
                await log.WriteAsync(new LogLine(Start, LogLevel.Information, text), withTime: false);
                await log.FlushAsync();
            }
        }

        var lines = await File.ReadAllLinesAsync(file, TestContext.Current.CancellationToken);
        Assert.Equal("[77] [INF] first", lines[0]);
        Assert.StartsWith("[77] [ERR] The log cannot be rotated, and goes on as it is: ", lines[1], StringComparison.Ordinal);
        Assert.Equal("[77] [INF] second", lines[2]);
    }

    [Fact]
    public async Task ASyslog_GetsLinesWithTheirSeverity_AlsoAfterItWasRestarted()
    {
        using var directory = new TemporaryDirectory();
        var path = directory.File("socket");
        await using var log = new Syslog(SyslogAddress.Parse($"unix://{path}")!, "name", 77, _time);
        await log.WriteAsync(new LogLine(Start, LogLevel.Information, "lost"), withTime: true);
        using var daemon = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        daemon.Bind(new UnixDomainSocketEndPoint(path));
        _time.Advance(TimeSpan.FromSeconds(1));

        // Meanwhile the clock was set back.
        await log.WriteAsync(new LogLine(Start.AddHours(-1), LogLevel.Error, "bad"), withTime: true);

        Assert.Equal("<28>Apr  9 10:09:39 name[77]: 1 log lines were lost while the syslog did not take them\n", await ReceiveAsync(daemon));
        Assert.Equal("<27>Apr  9 10:09:39 name[77]: bad\n", await ReceiveAsync(daemon));
    }

    [Theory]
    [InlineData("udp://logs:1514", true)]
    [InlineData("tcp://logs", true)]
    [InlineData("logs:514", false)]
    [InlineData("http://logs", false)]
    [InlineData("", false)]
    public void SyslogAddress_IsAUrl(string text, bool isAddress) => Assert.Equal(isAddress, SyslogAddress.Parse(text) is { IsRemote: true });

    [Fact]
    public void ARemoteSyslog_IsToldTheHost() => Assert.Matches(
        "^<26>2019-04-09T11:09:39\\+00:00 [^ ]+ bayou\\[77\\]: x\n$",
        new Syslog(SyslogAddress.Parse("udp://logs")!, "bayou", 77, _time).Format(new LogLine(Start, LogLevel.Critical, "x")));

    public void Dispose() => _output.Dispose();

    private static async Task<string> ReceiveAsync(Socket daemon)
    {
        var buffer = new byte[1000];
        return Encoding.UTF8.GetString(buffer, 0, await daemon.ReceiveAsync(buffer).WaitAsync(Timeouts.Long));
    }

    private async Task LogAsync(LoggingOptions options, string category, Action<ILogger> log)
    {
        await using var provider = new ServerLoggerProvider(options, _ => new TextLog(_output, 77), _time);
        log(provider.CreateLogger(category));
    }

    /// <summary>A log whose first write does not return until it is released.</summary>
    private sealed class StuckWriter : StringWriter
    {
        private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Reached => _reached.Task;

        public List<string?> Lines { get; } = [];

        public void Release() => _released.SetResult();

        public override async Task WriteLineAsync(string? value)
        {
            Lines.Add(value);
            _reached.TrySetResult();
            await _released.Task;
        }
    }
}
