using System.Diagnostics;
using System.Text;
using Bayou.Gateway.Routing;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

/// <summary>Names and attributes of the spans of messages.</summary>
public sealed class MessageTracingTests
{
    [Theory]
    [InlineData("orders.new", "route orders.new", "orders.new")]
    [InlineData("_INBOX.x7.1", "route", null)]
    [InlineData("$JS.ACK.S.c.1.1.1.0.0", "route", null)]
    public void Span_IsNamedAfterItsDestination_UnlessThatIsUsedOnce(string subject, string name, string? destination)
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == MessageTracing.SourceName,
            Sample = static (ref _) => ActivitySamplingResult.AllData,
        };
        ActivitySource.AddActivityListener(listener);

        using var span = MessageTracing.Start(
            Encoding.UTF8.GetBytes(subject), "NATS/1.0\r\ntraceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01\r\n\r\n"u8);
        Assert.Equal(
            (name, destination, "route"),
            (span!.DisplayName, (string?)span.GetTagItem("messaging.destination.name"), (string?)span.GetTagItem("messaging.operation.name")));
    }
}
