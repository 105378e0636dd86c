using System.Text;
using Bayou.Gateway.JetStream.OtherServers;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class MessageComparisonTests
{
    private const int Count = 500;

    private readonly FakeTimeProvider _time = new();
    private readonly List<StoredMessage> _original = Fill();
    private readonly List<StoredMessage> _copy = Fill();

    [Theory]
    [InlineData(1_000, "s", "a: 1\r\nb: 2", "x", true)]
    [InlineData(1_000, "s", "b: 2\r\na: 1", "x", true)]
    [InlineData(900, "s", "a: 1\r\nb: 2", "x", true)]
    [InlineData(5_000, "s", "a: 1\r\nb: 2", "x", true)]
    [InlineData(899, "s", "a: 1\r\nb: 2", "x", false)]
    [InlineData(1_000, "t", "a: 1\r\nb: 2", "x", false)]
    [InlineData(1_000, "s", "a: 1", "x", false)]
    [InlineData(1_000, "s", "a: 1\r\nb: 2", "y", false)]
    public async Task Message_MayDifferOnlyAsAServerChangesIt(long timestamp, string subject, string headers, string payload, bool isSame)
    {
        _copy[6] = MessageOf(7, timestamp, subject, headers, payload);
        Assert.Equal(isSame ? null : "message 7 is another one in the copy", await CompareAsync(static () => { }));
    }

    [Theory]
    [InlineData(true, "message 500 cannot be read from the copy")]
    [InlineData(false, "the copy has message 500, which is deleted")]
    public async Task MessageOfOneSideAlone_IsFound_BehindManyThatExpire(bool lacksInCopy, string difference)
    {
        (lacksInCopy ? _copy : _original).RemoveAt(Count - 1);
        _copy.RemoveAll(IsOld);
        Assert.Equal(difference, await CompareAsync(() => _original.RemoveAll(IsOld)));
    }

    [Fact]
    public async Task MessageOfOneSideAlone_IsFound_BeforeManyThatExpire()
    {
        _copy.RemoveAll(static message => message.Sequence != 2);
        Assert.Equal("message 1 cannot be read from the copy", await CompareAsync(() => _original.RemoveAll(static message => message.Sequence > 2)));
    }

    [Theory]
    [InlineData("a\uFFFDb", true)]
    [InlineData("a\uFFFDc", false)]
    [InlineData("ab", false)]
    public async Task SubjectThatIsNotUtf8_MayDifferOnlyInTheNumberOfReplacements(string copied, bool isSame)
    {
        (_original[0], _copy[0]) = (_original[0] with { Subject = "a\uFFFD\uFFFDb" }, _copy[0] with { Subject = copied });
        Assert.Equal(isSame, await CompareAsync(static () => { }) is null);
    }

    [Fact]
    public async Task MessagesThatExpireLaterOnOneSide_AreNoDifference()
    {
        _original.RemoveAll(IsOld);
        Assert.Null(await CompareAsync(() => _copy.RemoveAll(IsOld)));
    }

    private static bool IsOld(StoredMessage message) => message.Sequence < 300;

    private static StoredMessage MessageOf(int sequence, long timestamp, string subject, string headers, string payload) =>
        new((ulong)sequence, timestamp, subject, Encoding.ASCII.GetBytes($"NATS/1.0\r\n{headers}\r\n\r\n"), Encoding.ASCII.GetBytes(payload));

    private static List<StoredMessage> Fill() =>
        [.. Enumerable.Range(1, Count).Select(static sequence => MessageOf(sequence, 1_000, "s", "a: 1\r\nb: 2", "x"))];

    private static MessageReader ReaderOf(List<StoredMessage> messages) =>
        (after, last) => messages.FindAll(message => message.Sequence > after && message.Sequence <= last).ToAsyncEnumerable();

    private async Task<string?> CompareAsync(Action inFirstPause)
    {
        var comparing = new MessageComparison(ReaderOf(_original), ReaderOf(_copy), _time).FindDifferenceAsync(0, Count, TestContext.Current.CancellationToken);
        inFirstPause();
        while (!comparing.IsCompleted)
        {
            _time.Advance(MessageComparison.Pause);
            await Task.Yield();
        }

        return await comparing;
    }
}
