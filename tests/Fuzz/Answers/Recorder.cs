using System.Text.Json.Nodes;
using Bayou.Fuzz.Runs;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Answers;

/// <summary>Draws requests, and may let them depend on nats-server's answers.</summary>
internal delegate Task Script(Recorder server, Dice dice);

/// <summary>Plays a script on nats-server, and writes down its answers.</summary>
internal sealed class Recorder(Conversation conversation)
{
    /// <summary>A step with deliveries is over after a few silences of this length. Nothing else says that nats-server has sent all that it will.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(8);

    /// <summary>Time for nats-server to tell its consumers of the last step, which it does after the answer.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(4);

    private readonly List<Step> _steps = [];

    public static string? Program => Environment.GetEnvironmentVariable("BAYOU_NATS_SERVER") is { Length: > 0 } named ? named : null;

    /// <summary>Follows the pulls and deliveries of a script that has any.</summary>
    public ClientState? Client { get; set; }

    /// <summary>Starts nats-server, and plays some scripts on it.</summary>
    public static async Task<List<Transcript>> RecordAsync(Script script, Dice dice, int count)
    {
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch
        {
            Program = Program ?? throw new InvalidOperationException("BAYOU_NATS_SERVER must name a nats-server 2.14."),
            IsStreaming = false,
            Directory = directory.Path,
            ConfigurationFile = directory.File("nats.conf"),
        };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $"listen: 127.0.0.1:{launch.Port}\n{ServerSetup.Plain.Write()}");
        await using var server = await ServerProcess.StartAsync(launch);
        List<Transcript> transcripts = [];
        while (transcripts.Count < count)
        {
            await using var conversation = new Conversation(await NatsConnection.ConnectAsync(launch.Port, user: ServerSetup.User));
            var recorder = new Recorder(conversation);
            await script(recorder, dice.Fork());
            transcripts.Add(new(recorder._steps));
        }

        return transcripts;
    }

    /// <summary>Sends a request of the API; false if it is refused.</summary>
    public async Task<bool> AskAsync(string operation, string body = "", RequestKind kind = RequestKind.Change) =>
        (await SendAsync(new(Request.Api + operation, body, Kind: kind))).Any(static answer => answer!["body"] is JsonObject json && json["error"] is null);

    public async Task<JsonArray> SendAsync(Request request)
    {
        if (Client is not null)
        {
            await Task.Delay(Pause);
        }

        var isAtRest = Client?.IsAtRest ?? false;
        Client?.OnSent(Conversation.InboxOf(_steps.Count), request);
        await conversation.SendAsync(_steps.Count, request);
        List<JsonObject> answers = [];
        var isOwed = request.Kind is RequestKind.Change or RequestKind.Read;
        while ((await conversation.NextAsync(isOwed ? Timeouts.Long : TimeSpan.Zero) ?? await ListenAsync()) is { } answer)
        {
            answers.Add(answer);
            Client?.OnAnswer(answer);
            isOwed &= (string?)answer["to"] != Conversation.InboxOf(_steps.Count);
        }

        _steps.Add(new(request, Conversation.Sort(answers), isAtRest));
        return isOwed ? throw new TimeoutException($"nats-server does not answer {request}") : _steps[^1].Answers;
    }

    /// <summary>Waits for a delivery. The requests make the wait longer when the machine is busy.</summary>
    private async Task<JsonObject?> ListenAsync()
    {
        for (var round = 0; round < 3 && Client is { IsListening: true }; round++)
        {
            await conversation.AskAsync("INFO");
            if (await conversation.NextAsync(Silence) is { } answer)
            {
                return answer;
            }
        }

        return null;
    }
}
