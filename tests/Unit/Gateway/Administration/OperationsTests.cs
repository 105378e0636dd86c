using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Records.Retries;
using Bayou.Unit.Grains.Streams;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Rules that hold for every row of the table of operations, so that a new row is tested without a test of its own.</summary>
public sealed partial class OperationsTests
{
    private static readonly UserAccount East = new("EAST");

    public static TheoryData<string> All => SubjectsOf(static _ => true);

    public static TheoryData<string> OfUsers => SubjectsOf(static operation => operation.Users is not null);

    public static TheoryData<string> ChangesInJetStream =>
        SubjectsOf(static operation => operation is { Kind: OperationKind.Action, Users.Requests.Count: > 0 });

    /// <summary>Commands and gateways write requests, and servers read them.</summary>
    [Theory]
    [MemberData(nameof(All))]
    public void Request_IsReadAsItWasWritten(string subject)
    {
        var operation = Operations.Find(subject)!;
        var request = Filled(operation, "a&b=é +\"%");
        Assert.Equal(Describe(request), Describe(RequestText.Read(operation, RequestText.Write(request))));

        static string Describe(object request) => JsonSerializer.Serialize(request, OpenApiSchemas.Json);
    }

    /// <summary>Released servers refuse a property that they do not know, and a required one may be 0.</summary>
    [Fact]
    public void Request_HasOnlyWhatWasAskedFor()
    {
        Assert.Equal("""{"channel":"a"}""", Operations.DeleteChannel.Write(new() { Channel = "a" }));
        Assert.Equal("""{"channel":"a","keep":0,"dry_run":true}""", Operations.PurgeChannel.Write(new() { Channel = "a", Keep = 0, DryRun = true }));
        Assert.Equal("?state=no_quorum&offset=0&limit=1024", Operations.ListGroups.Write(new() { State = GroupTrouble.NoQuorum }));
    }

    [Theory]
    [MemberData(nameof(All))]
    public void RequestWithoutARequiredProperty_IsRefused(string subject)
    {
        var operation = Operations.Find(subject)!;
        foreach (var name in RequestText.PropertiesOf(operation.RequestType).Where(RequestText.IsRequired).Select(RequestText.NameOf))
        {
            var text = RequestText.Write(Filled(operation, "x"));
            if (operation.Kind == OperationKind.Action)
            {
                var body = JsonNode.Parse(text)!.AsObject();
                body.Remove(name);
                text = body.ToJsonString();
            }
            else
            {
                text = text.Replace($"{name}=", "other=", StringComparison.Ordinal);
            }

            var refusal = Assert.Throws<RequestRefusedException>(() => RequestText.Read(operation, text));
            Assert.StartsWith($"The request lacks {name}", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("""{"stream": "S", "stream": "T"}""")]
    [InlineData("""{"stream": "S", "config": {"max_msgs": 1, "max_msgs": 2}}""")]
    [InlineData("""{"stream": "S", "config": {"description": "\ud800"}}""")]
    public async Task BodyThatIsAmbiguousOrNoText_IsRefused(string body) =>
        Assert.Equal(400, (await new AdministrationPort().SendAsync("POST", Operations.CreateStream.Path, body: body)).Status);

    [Theory]
    [MemberData(nameof(OfUsers))]
    public void User_StaysInItsAccount(string subject)
    {
        var operation = Operations.Find(subject)!;
        var places = RequestText.PropertiesOf(operation.RequestType).Where(static property => property.Name is "Stream" or "Channel" or "Account").ToList();
        Assert.NotEmpty(places);

        // A list is confined by its account, and its pattern then has none.
        var confined = operation.Users!.Admit((IAccountRequest)Filled(operation, "x"), East, permissions: null);
        Assert.All(places, place => Assert.Equal(
            place.Name == "Account" ? "EAST" : place.Name == "Channel" && confined is IAccountQuery ? "x" : "EAST/x", place.GetValue(confined)));
        foreach (var place in places.Where(static place => place.Name != "Account"))
        {
            var foreign = Filled(operation, "x");
            place.SetValue(foreign, "WEST/x");
            AssertForbidden(() => operation.Users.Admit((IAccountRequest)foreign, East, permissions: null));
        }
    }

    [Theory]
    [MemberData(nameof(OfUsers))]
    public void RestrictedUser_NeedsEachPermission(string subject)
    {
        var operation = Operations.Find(subject)!;
        var (request, needed) = ((IAccountRequest)Filled(operation, "x"), NeededFor(operation).Select(static one => "$JS.API." + one).ToList());
        if (needed.Count == 0)
        {
            AssertForbidden(() => operation.Users!.Admit(request, East, new Permissions(static _ => true)));
            return;
        }

        operation.Users!.Admit(request, East, new Permissions(needed.Contains));
        Assert.All(needed, denied => AssertForbidden(() => operation.Users.Admit(request, East, new Permissions(other => other != denied))));
    }

    [Theory]
    [MemberData(nameof(ChangesInJetStream))]
    public async Task Right_NamesTheRequestsThatTheActionMakes(string subject)
    {
        var (operation, jetStream) = (Operations.Find(subject)!, DispatchProxy.Create<IStreamAdministration, RecordingJetStream>());
        var body = new JsonObject { ["stream"] = "x", ["consumer"] = "x", ["config"] = new JsonObject { ["description"] = "new" } };
        foreach (var unknown in body.Select(static one => one.Key).Except(RequestText.PropertiesOf(operation.RequestType).Select(RequestText.NameOf)).ToList())
        {
            body.Remove(unknown);
        }

        var (status, _) = await new AdministrationPort { JetStream = jetStream }.SendAsync("POST", operation.Path, body: body.ToJsonString());
        Assert.Equal(200, status);
        Assert.Equal(NeededFor(operation), ((RecordingJetStream)jetStream).Subjects);
    }

    [Theory]
    [InlineData("GET", "/bayou/groups", true)]
    [InlineData("POST", "/bayou/cluster/drain", true)]
    [InlineData("POST", "/bayou/cluster/drain", false)]
    public async Task Operation_HasADeadline_InAClusterOnly(string method, string path, bool hasPeers)
    {
        var port = new AdministrationPort { Cluster = new() { HasPeers = hasPeers } };
        Assert.Equal(200, (await port.SendAsync(method, path, body: """{"node_id": "a"}""")).Status);
        Assert.Equal(hasPeers, port.Cluster.TimeLeft <= new StreamingOptions().RequestTimeout);
    }

    [Fact]
    public async Task LongOperation_HasNoDeadline()
    {
        var times = new List<TimeSpan?>();
        var jetStream = RepeatedDeletionTests.Fake.Of<IStreamAdministration>((_, _) =>
        {
            times.Add(RequestDeadline.Left);
            return Task.FromResult("""{"error": {"code": 404, "description": "stream not found"}}"""u8.ToArray());
        });
        var port = new AdministrationPort { Cluster = new() { HasPeers = true }, JetStream = jetStream };
        await port.SendAsync("POST", Operations.ResendDeadLetters.Path, body: """{"stream": "S", "consumer": "C", "all": true}""");
        Assert.Null(Assert.Single(times));
    }

    [Fact]
    public async Task EveryChoiceOfAPage_IsAnswered()
    {
        var choices = (
            from page in Operations.All
            from property in RequestText.PropertiesOf(page.RequestType)
            let type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType
            where type.IsEnum
            from choice in Enum.GetValues(type).Cast<Enum>()
            select (page.Path, Query: $"?{RequestText.NameOf(property)}={RequestText.NameOf(choice)}")).ToList();
        Assert.NotEmpty(choices);
        foreach (var (path, query) in choices)
        {
            Assert.Equal((path, query, 200), (path, query, (await new AdministrationPort().SendAsync("GET", path, query)).Status));
        }
    }

    [Fact]
    public void Dashboard_CallsOnlyOperationsOfTheTable()
    {
        var paths = SourceTree.Files(".js").Where(static file => file.StartsWith("Libraries/Dashboard/Page/", StringComparison.Ordinal))
            .SelectMany(static file => PathInScript().Matches(SourceTree.Read(file))).Select(static match => match.Value).ToList();
        Assert.NotEmpty(paths);
        Assert.Empty(paths.Except(Operations.All.Select(static operation => operation.Path)));
    }

    private static TheoryData<string> SubjectsOf(Func<Operation, bool> isWanted) =>
        [.. Operations.All.Where(isWanted).Select(static operation => operation.Subject)];

    private static IEnumerable<string> NeededFor(Operation operation) => operation.Users!.Requests
        .Select(static request => request.Replace("stream", "x", StringComparison.Ordinal).Replace("consumer", "x", StringComparison.Ordinal));

    private static void AssertForbidden(Action admit) => Assert.Equal(403, Assert.Throws<RequestRefusedException>(admit).Answer.Status);

    /// <summary>A request in which no property has its default.</summary>
    private static object Filled(Operation operation, string text)
    {
        object[] values =
        [
            text, true, 7, 8L, ulong.MaxValue, new DateTimeOffset(2026, 1, 31, 14, 0, 0, 123, TimeSpan.FromHours(2)), new byte[] { 255 }, new ulong[] { 1, 2 },
            new JsonObject { ["max_age"] = null }, JsonElement.Parse("3"),
        ];
        var request = Activator.CreateInstance(operation.RequestType)!;
        foreach (var property in RequestText.PropertiesOf(operation.RequestType))
        {
            var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            property.SetValue(request, type.IsEnum ? Enum.GetValues(type).GetValue(1) : values.First(type.IsInstanceOfType));
        }

        return request;
    }

    [GeneratedRegex(@"/bayou(/\w+)+(?=[""`?])", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex PathInScript();

    /// <summary>Notes the subjects of requests, and gives one answer that suits them all.</summary>
    public class RecordingJetStream : DispatchProxy
    {
        public List<string> Subjects { get; } = [];

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Subjects.Add((string)args![1]!);
            return Task.FromResult(
                """{"config": {}, "state": {"messages": 1, "consumer_count": 0}, "purged": 1, "paused": true, "num_pending": 0, "num_ack_pending": 0}"""u8
                    .ToArray());
        }
    }

    private sealed class Permissions(Func<string, bool> allows) : IPublishRights
    {
        public bool AllowPublish(ReadOnlySpan<byte> subject) => allows(Encoding.UTF8.GetString(subject));

        public bool AllowNaming(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below) => throw new NotSupportedException("Only NATS Streaming asks this.");
    }
}
