using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class OwnWindowTests
{
    private static readonly JetStreamLimits NoLimits = new();

    [Theory]
    [InlineData(120, 0, 0, false)]
    [InlineData(30, 30, 0, false)]
    [InlineData(30, 0, 30, false)]
    [InlineData(0, 0, 0, false)]
    [InlineData(30, 60, 60, true)]
    [InlineData(600, 600, 600, true)]
    public void WindowFromAnEarlierVersion_CountsIfItCannotBeADefault(int window, int maxAge, int longest, bool counts) =>
        Assert.Equal(counts, OwnWindow.IsOf(Stream(window, maxAge), new JetStreamLimits { DuplicateWindow = TimeSpan.FromSeconds(longest) }));

    [Fact]
    public void WindowOfANewStream_Counts_AfterEditsToo_AndNoClientSeesWhy()
    {
        var created = OwnWindow.Write(Stream(120), isOwn: true);
        Assert.True(OwnWindow.IsOf(OwnWindow.Update(created, Stream(120, maxAge: 600), NoLimits), NoLimits));
        Assert.True(SettingsCodec.ConfigOf(created).IsSameAs(SettingsCodec.ConfigOf(Stream(120))));
    }

    [Fact]
    public void DefaultThatEditsSendBack_DoesNotCount_UntilItIsChanged()
    {
        var edited = OwnWindow.Update(Stream(30, maxAge: 30), Stream(30, maxAge: 600), NoLimits);
        edited = OwnWindow.Update(edited, Stream(30), NoLimits);
        Assert.False(OwnWindow.IsOf(edited, NoLimits));
        Assert.True(OwnWindow.IsOf(OwnWindow.Update(edited, Stream(120), NoLimits), NoLimits));
    }

    private static StreamSettings Stream(int window, int maxAge = 0) => SettingsCodec.ToSettings(
        new StreamConfig { Name = "S", DuplicateWindow = TimeSpan.FromSeconds(window), MaxAge = TimeSpan.FromSeconds(maxAge) }, channel: "*S", created: 0);
}
