using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Bayou.Fuzz.Answers;

/// <summary>The requests of a client to nats-server, step by step, with their answers.</summary>
internal sealed record Transcript(IReadOnlyList<Step> Steps)
{
    public static async Task<Transcript[]> ReadAsync(string path)
    {
        await using var file = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
        return (await JsonSerializer.DeserializeAsync<Transcript[]>(file))!;
    }

    public static async Task WriteAsync(string path, IEnumerable<Transcript> transcripts)
    {
        await using var file = new GZipStream(File.Create(path), CompressionLevel.SmallestSize);
        await JsonSerializer.SerializeAsync(file, transcripts);
    }
}

/// <param name="Request">What was sent.</param>
/// <param name="Answers">All that came before the next request, as <see cref="Answer"/> writes it.</param>
/// <param name="IsAtRest">Whether the leader may change before this step.</param>
internal sealed record Step(Request Request, JsonArray Answers, bool IsAtRest);

/// <param name="Headers">Lines of headers, each with its line end.</param>
internal sealed record Request(string Subject, string Body = "", string Headers = "", RequestKind Kind = RequestKind.Change)
{
    public const string Api = "$JS.API.";

    /// <summary>The subject without names, by which differences are grouped.</summary>
    internal string Operation => Subject.StartsWith("$JS.", StringComparison.Ordinal)
        ? string.Join('.', Subject.Replace(Api, "", StringComparison.Ordinal).Split('.').TakeWhile(static token => token.Length is > 2 and < 10))
        : Kind is RequestKind.Subscribe or RequestKind.Unsubscribe ? Kind.ToString() : "publish";

    public override string ToString() => $"{Kind} {Subject} {Headers}{Body}";
}

internal enum RequestKind
{
    Change,

    /// <summary>A request that is repeated while the server catches up with what it does in the background, such as removing acknowledged jobs.</summary>
    Read,

    /// <summary>A request that may stay without an answer, such as a pull that waits.</summary>
    Open,
    Subscribe,
    Unsubscribe,
}
