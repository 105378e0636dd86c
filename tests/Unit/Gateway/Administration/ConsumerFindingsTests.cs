using System.Text.Json.Nodes;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Interfaces.Administration;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

public sealed class ConsumerFindingsTests
{
    /// <summary>Without <c>wait</c> a key is blocked only until its letter is stored, so there is none to send again.</summary>
    [Theory]
    [InlineData("wait", "Send its dead letter again, or drop it.")]
    [InlineData("continue", "The key goes on once its dead letter is stored.")]
    public void KeyWhoseMessageIsGivenUp_GetsTheAdviceThatFreesIt(string choice, string advice)
    {
        var info = JsonNode.Parse($$"""
            {
              "num_pending": 1, "num_ack_pending": 0, "num_redelivered": 1, "config": { "metadata": { "bayou.on_dead_letter": "{{choice}}" } },
              "order": { "num_blocked": 1, "blocked": [ { "key": "7", "stream_seq": 20, "num_failed": 3, "given_up": true } ] }
            }
            """)!.AsObject();

        Assert.Contains($"Key 7 waits for message 20, which was given up. {advice}", ConsumerFindings.Of(info, new([], [], 0), position: null));
    }

    /// <summary>The census is of another moment than the description, and has a stalled consumer or one without work.</summary>
    [Theory]
    [InlineData(0, 7, "Current", "It has finished every message.")]
    [InlineData(2, 0, "Behind", "It has 2 messages to finish: 2 not delivered yet, 0 delivered and not acknowledged.")]
    public void StateAndFindings_AgreeWithTheFigures(int lag, ulong countedLag, string state, string finding)
    {
        var info = JsonNode.Parse($$"""{ "num_pending": {{lag}}, "num_ack_pending": 0, "num_redelivered": 0, "num_waiting": 1, "config": {} }""")!.AsObject();
        var counted = new ReaderCount
        {
            Number = 1,
            Name = "packer",
            IsConsumer = true,
            Lag = countedLag,
            Unfinished = countedLag,
            Idle = countedLag > 0 ? ReaderCount.StallTime : TimeSpan.Zero,
        };

        var position = ConsumerFindings.Align(counted, info);
        Assert.Equal((state, finding), ($"{ConsumerOverview.StateOf(position)}", Assert.Single(ConsumerFindings.Of(info, new([], [], 0), position))));
    }
}
