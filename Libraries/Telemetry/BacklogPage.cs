using System.Text;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Monitoring;

namespace Bayou.Telemetry;

/// <summary>
/// The subscriptions and consumers that are farthest behind, by name, in Prometheus' text format. Instruments are not used: they never forget a series, and
/// these names come and go.
/// </summary>
internal static class BacklogPage
{
    public const string Path = "/metrics/consumers";

    /// <summary>Most series of each metric.</summary>
    private const int MaxCount = 20;

    private static readonly (string Name, string Help, Func<Backlog, double> Read)[] Metrics =
    [
        ("lag", "Messages that it has not been sent yet.", static backlog => backlog.Lag),
        ("pending", "Messages that wait for its ack.", static backlog => backlog.Pending),
        ("stalled_seconds", "For how long it has had messages left, and finished none.", static backlog => Math.Floor(backlog.Idle.TotalSeconds)),
    ];

    public static string Write(IReadOnlyList<Backlog> backlogs)
    {
        var text = new StringBuilder();
        foreach (var (name, help, read) in Metrics)
        {
            PrometheusText.WriteGauge(text, $"bayou_consumer_{name}", help, backlogs.OrderByDescending(read).Take(MaxCount).Select(backlog => (
                PrometheusText.Labels(("account", backlog.Account), ("stream", backlog.Stream), ("consumer", backlog.Consumer)), (double?)read(backlog))));
        }

        return text.ToString();
    }
}
