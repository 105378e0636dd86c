using System.Text;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Shared.Headers;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

public sealed class MqttHeadersTests
{
    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, -1)]
    public void PlainBlock_StaysPlainWithItsRun(byte qos, long run)
    {
        var plain = MqttHeaders.Plain(qos);
        var stored = MqttRunHeader.Add(plain, run, new byte[plain.Length + MqttRunHeader.Bytes]);
        Assert.Equal((true, qos, run), (MqttHeaders.IsPlain(stored), MqttHeaders.ReadQos(stored), MqttRunHeader.Read(stored)));
    }

    /// <summary>All are as long as a run.</summary>
    [Theory]
    [InlineData("Nmqtt-Run:1\r\nColour: green")]
    [InlineData("Nmqtt-Rum:0123456789abcdef")]
    public void BlockWithAnotherHeader_IsNotPlain(string lines) =>
        Assert.False(MqttHeaders.IsPlain([.. MqttHeaders.Plain(1).AsSpan(..^2), .. Encoding.ASCII.GetBytes(lines + "\r\n\r\n")]));
}
