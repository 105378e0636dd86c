using System.Globalization;
using System.Text;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>Writes Prometheus' text format, for pages whose series come and go.</summary>
public static class PrometheusText
{
    public const string ContentType = "text/plain; version=0.0.4";

    /// <summary>Writes a gauge with its series, except those without a value.</summary>
    public static void WriteGauge(StringBuilder text, string name, string help, IEnumerable<(string Labels, double? Value)> series)
    {
        text.Append(CultureInfo.InvariantCulture, $"# HELP {name} {help}\n# TYPE {name} gauge\n");
        foreach (var (labels, value) in series.Where(static one => one.Value is not null))
        {
            text.Append(CultureInfo.InvariantCulture, $"{name}{{{labels}}} {value}\n");
        }
    }

    public static string Labels(params IEnumerable<(string Name, string Value)> labels) => string.Join(',', labels.Select(static label =>
        $"{label.Name}=\"{new StringBuilder(label.Value).Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n")}\""));
}
