using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Bayou.Fuzz.Runs;
using Bayou.Gateway.JetStream.Protocol;
using Xunit;

namespace Bayou.Fuzz.Requests;

/// <summary>The fuzzer really sends every subject, field and header that the server knows. A new one fails here until the fuzzer has learned it.</summary>
public sealed partial class VocabularyTests
{
    private static readonly (string Subject, Type Body)[] BodyTypes =
    [
        ("STREAM.CREATE", typeof(StreamConfig)), ("STREAM.UPDATE", typeof(StreamConfig)), ("STREAM.INFO", typeof(StreamInfoRequest)),
        ("STREAM.LIST", typeof(PageRequest)), ("STREAM.PURGE", typeof(PurgeRequest)), ("STREAM.MSG.GET", typeof(MessageGetRequest)),
        ("STREAM.MSG.DELETE", typeof(MessageDeleteRequest)), ("STREAM.SNAPSHOT", typeof(SnapshotRequest)), ("STREAM.RESTORE", typeof(RestoreRequest)),
        ("STREAM.LEADER", typeof(StepDownRequest)), ("STREAM.PEER", typeof(PeerRequest)), ("CONSUMER.CREATE", typeof(ConsumerCreateRequest)),
        ("CONSUMER.PAUSE", typeof(PauseRequest)), ("CONSUMER.UNPIN", typeof(UnpinRequest)), ("CONSUMER.RESET", typeof(ResetRequest)),
        ("CONSUMER.MSG.NEXT", typeof(PullRequest)),
    ];

    /// <summary>The requests of some rounds, but for the large ones.</summary>
    private static readonly Lazy<Request[]> Sent = new(static () =>
    [
        .. from round in Enumerable.Range(1, 250)
           from step in new Script(new Dice(seed: 1, round), servers: 3, ServerSetup.Of(round)).Draw()
           let request = step as Request ?? (step as Upload)?.Request
           where request is not null && request.Subject.Length + request.Headers.Length + request.Payload.Length < 2000
           select request,
    ]);

    [Fact]
    public void EverySubjectOfTheApi_IsSent()
    {
        var patterns = Sources("ApiSubject.cs").Concat(Sources("ClusterRequests.cs"))
            .SelectMany(static source => SubjectPattern().Matches(source)).Select(static match => match.Groups["tokens"].Value.Split(", ")).ToList();
        var subjects = Sent.Value.Select(static request => request.Subject).Where(static subject => subject.StartsWith(Request.Api, StringComparison.Ordinal))
            .Distinct().Select(static subject => subject[Request.Api.Length..].Split('.')).ToList();

        Assert.InRange(patterns.Count, Enum.GetValues<ApiOperation>().Length, int.MaxValue);
        Assert.Empty(patterns.Where(pattern => !subjects.Exists(subject => Matches(pattern, subject))).Select(static pattern => string.Join(' ', pattern)));

        static bool Matches(string[] pattern, string[] subject) =>
            (pattern[^1].StartsWith("..", StringComparison.Ordinal) ? subject.Length >= pattern.Length : subject.Length == pattern.Length)
            && pattern.Zip(subject).All(static pair => pair.First[0] != '"' || pair.First.Trim('"') == pair.Second);
    }

    [Fact]
    public void EveryFieldOfEveryRequest_IsSent()
    {
        var types = typeof(ApiJson).Assembly.GetTypes().Where(static type => type.Name.EndsWith("Request", StringComparison.Ordinal));
        Assert.Empty(types.Where(static type => ApiJson.Default.GetTypeInfo(type) is not null).Except(BodyTypes.Select(static body => body.Body)));

        var unsent = BodyTypes.SelectMany(static body => FieldsOf(body.Body)).ToHashSet();
        Assert.Contains("SourceConsumer.deliver_subject", unsent);
        foreach (var (subject, type) in BodyTypes)
        {
            foreach (var request in Sent.Value.Where(request => request.Subject.StartsWith(Request.Api + subject, StringComparison.Ordinal)))
            {
                unsent.ExceptWith(TryParse(request.Payload) is { } body ? FieldsIn(body, type) : []);
            }
        }

        Assert.Empty(unsent);
    }

    [Fact]
    public void EveryHeaderThatTheSourcesName_IsSent()
    {
        // The parser of publishes compares names without their common beginning. The last name is the text of a status.
        var named = Sources("*.cs").SelectMany(static source => HeaderName().Matches(source)).Select(static match => match.Groups["name"].Value)
            .Concat(Sources("PublishHeaders.cs").SelectMany(static source => HeaderEnd().Matches(source)).Select(static match => "Nats-" + match.Groups["end"]))
            .Except(["Nats-Wrong-Pin-Id"]).ToList();
        var sent = Sent.Value.SelectMany(static request => request.Headers.Split("\r\n")).Select(static line => line.Split(':')[0]).ToHashSet();

        Assert.Contains("Nats-Schedule-Target", named);
        Assert.Empty(named.Except(sent));
    }

    [Fact]
    public void Seed_GivesTheSameSubjectsAgain()
    {
        Assert.Equal(Draw(seed: 7), Draw(seed: 7));
        Assert.NotEqual(Draw(seed: 7), Draw(seed: 8));

        static string[] Draw(int seed) => [.. new Script(new Dice(seed, 1), 1, ServerSetup.Of(0)).Draw().OfType<Request>().Select(static sent => sent.Subject)];
    }

    private static IEnumerable<string> Sources(string name) =>
        from project in Directory.EnumerateDirectories(Repository.Root, "G*")
        from file in Directory.EnumerateFiles(project, name, SearchOption.AllDirectories)
        where !file.Contains($"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}", StringComparison.Ordinal)
        select File.ReadAllText(file);

    private static IEnumerable<JsonPropertyInfo> PropertiesOf(Type type) => ApiJson.Default.GetTypeInfo(type) is { Kind: JsonTypeInfoKind.Object } info
        ? info.Properties.Where(static property => property is { Get: not null, Set: not null })
        : [];

    private static IEnumerable<string> FieldsOf(Type type) => ApiJson.Default.GetTypeInfo(type)?.ElementType is { } element
        ? FieldsOf(element)
        : PropertiesOf(type).SelectMany(property => FieldsOf(property.PropertyType).Append($"{type.Name}.{property.Name}"));

    private static IEnumerable<string> FieldsIn(JsonElement value, Type type) => value.ValueKind switch
    {
        JsonValueKind.Array when ApiJson.Default.GetTypeInfo(type)?.ElementType is { } element =>
            value.EnumerateArray().SelectMany(item => FieldsIn(item, element)),
        JsonValueKind.Object => PropertiesOf(type).SelectMany(property => value.TryGetProperty(property.Name, out var field)
            ? FieldsIn(field, property.PropertyType).Append($"{type.Name}.{property.Name}")
            : []),
        _ => [],
    };

    private static JsonElement? TryParse(string body)
    {
        try
        {
            return body.Contains("\\ud800", StringComparison.Ordinal) ? null : JsonElement.Parse(Encoding.UTF8.GetBytes(body));
        }
        catch (JsonException)
        {
            return null;
        }
    }

    [GeneratedRegex(@"^ +\[(?<tokens>""[A-Z]+""[^\]]*)\]", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex SubjectPattern();

    /// <summary>A whole name: one that ends with a hyphen is the beginning of several.</summary>
    [GeneratedRegex(@"(?<name>(?>(Nats|KV)(-[A-Z][A-Za-z]*)+))(?!-)", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex HeaderName();

    [GeneratedRegex(@"name\.SequenceEqual\(""(?!Nats-)(?<end>[\w-]+)""u8\)", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex HeaderEnd();
}
