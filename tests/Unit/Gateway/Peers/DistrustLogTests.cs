using System.Net;
using Bayou.Gateway.Peers;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Peers;

public sealed class DistrustLogTests
{
    [Fact]
    public void ProbesAndScanners_AreAFewErrorsAnHour_AndOneProbeHidesNoServer()
    {
        var (time, logger) = (new FakeTimeProvider(), new FakeLogger());
        var log = new DistrustLog(time, logger);

        Assert.Equal(1, ErrorsOf(Enumerable.Repeat(1, 100)));
        Assert.Equal(1, ErrorsOf([2]));
        Assert.Equal(14, ErrorsOf(Enumerable.Range(1, 100)));
        time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(1, ErrorsOf([2, 2]));

        int ErrorsOf(IEnumerable<int> callers)
        {
            foreach (var (port, address) in callers.Index())
            {
                log.Note("leafnode", new IPEndPoint(address, port));
            }

            return logger.Collector.GetSnapshot(clear: true).Count(static line => line.Level == LogLevel.Error);
        }
    }
}
