using Bayou.Gateway.JetStream.Protocol;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class SettingsCodecTests
{
    /// <summary>Each message that a client gets by its key asks for it.</summary>
    [Fact]
    public void Configuration_IsReadOnceUntilItChanges()
    {
        var stream = SettingsCodec.ToSettings(new StreamConfig { Name = "S", AllowDirect = true }, "*S", created: 0);
        var config = SettingsCodec.ConfigOf(stream);
        Assert.Same(config, SettingsCodec.ConfigOf(stream with { Name = "shown" }));
        Assert.False(SettingsCodec.ConfigOf(SettingsCodec.ToSettings(config with { AllowDirect = false }, "*S", created: 0)).AllowDirect);

        var consumer = SettingsCodec.ToSettings(new ConsumerConfig { DurableName = "c" }, "c", "S", created: 0);
        Assert.Same(SettingsCodec.ConfigOf(consumer), SettingsCodec.ConfigOf(consumer with { MaxPending = 1 }));
    }
}
