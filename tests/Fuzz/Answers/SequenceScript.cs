using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>The life of one stream and its consumers: publishes, pulls, acks, purges, resets and edits, with looks at the figures between them.</summary>
internal sealed class SequenceScript(Recorder server, Dice dice)
{
    private readonly List<string> _delivered = [];

    private string Consumer => dice.Pick("A", "B");

    private string Subject => dice.Pick("s.a", "s.b", "s.c");

    public static Task PlayAsync(Recorder server, Dice dice) => new SequenceScript(server, dice).PlayAsync();

    private async Task PlayAsync()
    {
        server.Silence = TimeSpan.FromMilliseconds(5);
        var retention = dice.Pick("limits", "limits", "interest", "workqueue");
        await server.AskAsync(
            "STREAM.CREATE.S", $$"""{"name":"S","subjects":["s.*"],"num_replicas":1,"retention":"{{retention}}","max_msgs":{{dice.Pick(-1, -1, 5)}}}""");
        for (var step = 0; step < 40; step++)
        {
            await dice.Weigh<Func<Task>>(
                (10, () => server.SendAsync(new(Subject, "hello"))),
                (4, () => PutConsumerAsync(Consumer)),
                (6, PullAsync),
                (_delivered.Count == 0 ? 0 : 6, () => server.SendAsync(new(dice.Pick<string>(_delivered), dice.Pick("+ACK", "-NAK", "+TERM")))),
                (1, () => server.AskAsync("STREAM.PURGE.S")),
                (5, () => server.AskAsync($"CONSUMER.INFO.S.{Consumer}", kind: RequestKind.Read)),
                (2, () => server.AskAsync("STREAM.INFO.S", kind: RequestKind.Read)))();
        }
    }

    private Task<bool> PutConsumerAsync(string name) => server.AskAsync(
        $"CONSUMER.CREATE.S.{name}", $$$"""{"stream_name":"S","config":{"durable_name":"{{{name}}}","ack_policy":"explicit"}}""");

    private async Task PullAsync()
    {
        var answers = await server.SendAsync(new($"{Request.Api}CONSUMER.MSG.NEXT.S.{Consumer}", $$"""{"batch":{{dice.Between(1, 4)}},"no_wait":true}"""));
        _delivered.AddRange(answers.Select(static answer => (string?)answer!["reply"]).OfType<string>());
    }
}
