using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Requests;

/// <summary>One step of a round.</summary>
internal abstract record Step;

internal sealed record Wait(TimeSpan Time) : Step;

internal sealed record RestartStep(Restart Restart) : Step;

/// <summary>A restore: its request, and then the chunks of a backup.</summary>
/// <param name="Request">The request that begins it.</param>
/// <param name="Archive">The backup; null for the last one that the server has sent.</param>
internal sealed record Upload(Request Request, Archive? Archive) : Step;

/// <summary>A message with a reply subject.</summary>
internal sealed record Request(string Subject, string Payload = "", Answers Answers = Answers.Json) : Step
{
    public const string Api = "$JS.API.";

    public string Headers { get; init; } = "";

    /// <summary>The last tokens of the reply subject, which mean something in a fast batch.</summary>
    public string ReplyEnd { get; init; } = "r";

    public bool IsOfSystem { get; init; }

    /// <summary>The server that gets it.</summary>
    public int Server { get; init; }

    /// <summary>Whether the next step follows before the answer.</summary>
    public bool IsHasty { get; init; }

    public override string ToString() => $"{Servers.NameOf(Server)}{(IsOfSystem ? " system" : "")} {Finding.Show(Subject)}"
        + $"{(ReplyEnd == "r" ? "" : " reply " + Finding.Show(ReplyEnd))}{(Headers == "" ? "" : $" [{Finding.Show(Headers)}]")} {Finding.Show(Payload)}";
}

/// <summary>The answers that a request must get. A status, such as that for no responders, is an answer.</summary>
internal enum Answers
{
    /// <summary>Exactly one, in JSON.</summary>
    Json,

    /// <summary>Exactly one.</summary>
    One,

    /// <summary>At least one.</summary>
    Some,

    /// <summary>Any number: a pull may wait for ever, and a stream may have been told not to acknowledge.</summary>
    Any,
}
