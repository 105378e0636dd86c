using Bayou.Gateway.JetStream.LiveMigration;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class CopyLossesTests
{
    /// <summary>The copy has one message of a, and two of a subject on its second page.</summary>
    [Theory]
    [InlineData("b", 3, 2, false, null)]
    [InlineData("b", 2, 2, true, null)]
    [InlineData("b", 2, 2, false, "raise its max_msgs on the other server to 3")]
    [InlineData("b", 3, 1, true, "raise its max_msgs_per_subject on the other server to 2")]
    [InlineData("b\uFFFD", -1, -1, false, "seems not to be UTF-8")]
    public async Task CopyThatWouldLoseSomething_IsNamed(string subject, long most, long perSubject, bool discardsNew, string? loss)
    {
        var config = new StreamConfig
        {
            Name = "S",
            MaxMessages = most,
            MaxMessagesPerSubject = perSubject,
            Discard = discardsNew ? DiscardPolicy.New : DiscardPolicy.Old,
        };
        var found = await CopyLosses.FindAsync(question => Task.FromResult<StreamStats?>(PageOf(question)), config, oldBytes: 0);
        Assert.True(loss is null ? found is null : found?.Contains(loss, StringComparison.Ordinal), found);

        StreamStats PageOf(StreamQuestion question) => new()
        {
            Messages = 3,
            Bytes = 100,
            FirstSequence = 1,
            LastSequence = 3,
            Subjects = question.Behind == "a" ? new() { [subject] = 2 } : new() { ["a"] = 1 },
            FoundSubjectCount = question.Behind == "a" ? 1 : 2,
        };
    }
}
