using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Unit.Gateway.Peers.Routes;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Accounts;

/// <summary>Accounts as their clients and other servers see them.</summary>
public sealed class AccountTests : IDisposable
{
    private readonly LocalInterest _interest = new();
    private readonly AccountTable _accounts;
    private readonly FakeClient _east;
    private readonly FakeClient _west;
    private readonly FakeRoute _route;

    public AccountTests()
    {
        var global = new SubjectRouter(_interest);
        _accounts = new AccountTable(global, TimeProvider.System);
        _east = new FakeClient(global, id: 1);
        _west = new FakeClient(global, id: 2);
        _route = new FakeRoute(global).As("N1");
        _interest.Join(_route.Route);
        _east.Connection.TryJoin(_accounts.GetOrAdd("EAST"));
        _west.Connection.TryJoin(_accounts.GetOrAdd("WEST"));
    }

    [Fact]
    public void Message_ReachesItsOwnAccountAlone()
    {
        _east.Subscribe("a");
        _west.Subscribe(">");
        Assert.Equal(1, Publish(_east, "a"));
        Assert.Equal(0, Publish(_east, "b"));
        Assert.Equal(("MSG a 1 0\r\n\r\n", ""), (_east.Transport.Written, _west.Transport.Written));
    }

    [Theory]
    [InlineData(false, "$G")]
    [InlineData(true, "$G NORTH")]
    public void Account_IsServedBeforeAClientComes_WhereClientsOfOtherServersMayBeInIt(bool hasRemoteClients, string expected)
    {
        var accounts = new AccountTable(new SubjectRouter(), TimeProvider.System) { HasRemoteClients = hasRemoteClients };
        var served = new List<string>();
        accounts.Serve(account => served.Add(account.Name), account => served.Remove(account.Name));
        accounts.Apply(new GatewayOptions { Accounts = [new AccountOptions { Name = "NORTH" }] });
        Assert.Equal(expected, string.Join(' ', served));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 8)]
    public void UnknownAccountsOfARoute_AreFetchedAFewAtATime_WhereItsClientsAreServed(bool servesRoutes, int expected)
    {
        var source = new SilentSource();
        var accounts = new AccountTable(new SubjectRouter(), TimeProvider.System) { ServesRoutes = servesRoutes, Source = source };
        accounts.Apply(new GatewayOptions { Accounts = [new AccountOptions { Name = "NORTH" }] });
        string[] unknown = [.. Enumerable.Range(0, 20).Select(static number => $"A{number}")];
        foreach (var name in (string[])["$G", "NORTH", "A0", .. unknown])
        {
            accounts.GetForRoute(Encoding.ASCII.GetBytes(name));
        }

        Assert.Equal(unknown.Take(expected), source.Asked);
    }

    [Fact]
    public void OtherServers_AreToldTheAccount_AndGetWhatTheyWantInIt()
    {
        _east.Subscribe("a");
        _west.Subscribe("a");
        Assert.Equal(["RS+ EAST a", "RS+ WEST a"], _route.TakeLines());
        _route.Route.Subscriptions.Set(_accounts.GetOrAdd("WEST"u8).Router, "b"u8, default, weight: 0);
        Assert.Equal((0, 1), (Publish(_east, "b"), Publish(_west, "b")));
        Assert.Equal(["RMSG WEST b 0"], _route.TakeLines());
        _route.Route.OnEnded();
        Assert.Equal(0, Publish(_west, "b"));
    }

    [Fact]
    public void MessageFromAnotherServer_StaysInItsAccount_AlsoWhereThatChangesEachTime()
    {
        _east.Subscribe("a");
        _west.Subscribe("a");
        foreach (var name in new[] { "EAST", "WEST", "EAST" })
        {
            _route.Route.Dispatcher.Enter(_accounts.GetOrAdd(Encoding.ASCII.GetBytes(name)).Router);
            _route.Route.Dispatcher.Dispatch(Message("a"), new PeerSource(_route.Route, default));
        }

        _route.Route.Dispatcher.Flush();
        Assert.Equal(("MSG a 1 0\r\n\r\nMSG a 1 0\r\n\r\n", "MSG a 1 0\r\n\r\n"), (_east.Transport.Written, _west.Transport.Written));
    }

    [Fact]
    public void ClientThatGoesToAnotherAccount_HearsNothingMoreOfTheFirst()
    {
        var (east, west) = (_east.Connection.Account, _west.Connection.Account);
        _east.Subscribe("a");
        Assert.True(_east.Connection.TryJoin(west));
        Assert.Empty(_east.Connection.Subscriptions.Snapshot());
        Assert.Equal(0, east.Router.Tree.Count);
        Assert.Equal((0, 2), (east.ClientCount, west.ClientCount));
        _east.Subscribe("a");
        Assert.Equal(1, Publish(_west, "a"));
    }

    [Fact]
    public void MessageOfJetStreamFromAnotherAccount_KeepsItsReplySubject()
    {
        const string Api = "$JS.API.CONSUMER.MSG.NEXT.*.*";
        _accounts.Apply(new GatewayOptions
        {
            Accounts =
            [
                new AccountOptions { Name = "EAST", Exports = [new ExportOptions { Subject = Api, IsService = true }] },
                new AccountOptions { Name = "WEST", Imports = [new ImportOptions { Account = "EAST", Subject = Api, IsService = true }] },
            ],
        });
        var west = _accounts.Find("WEST")!;
        Assert.True(west.HasImported("$JS.API.CONSUMER.MSG.NEXT.S.c"u8));
        Assert.False(west.HasImported("$JS.API.CONSUMER.INFO.S.c"u8));
        _east.Subscribe(Api);
        _west.Subscribe("inbox");
        Publish(_west, "$JS.API.CONSUMER.MSG.NEXT.S.c", "inbox");
        var replyTo = _east.Transport.Written.Split(' ')[3];
        Assert.StartsWith("_R_.", replyTo, StringComparison.Ordinal);
        Publish(_east, replyTo, "$JS.ACK.S.c.1.1.1.1.0");
        Assert.Equal("MSG inbox 1 $JS.ACK.S.c.1.1.1.1.0 0\r\n\r\n", _west.Transport.Written);

        _accounts.Apply(new GatewayOptions());
        Assert.False(west.HasImported("$JS.API.CONSUMER.MSG.NEXT.S.c"u8));
    }

    [Theory]
    [InlineData("a 0\r\n\r\nRMSG WEST b", "", "")]
    [InlineData("a", "b c", "")]
    [InlineData("a", "", "b\tc")]
    public void MessageOfTheServer_WhoseSubjectsWouldBreakTheLine_IsDropped(string subject, string replyTo, string stored)
    {
        _east.Subscribe(">");
        var publisher = _east.Connection.Account.Router.CreatePublisher();
        var outcome = publisher.Publish(Message(subject, replyTo) with { StoredSubject = Encoding.ASCII.GetBytes(stored) });
        publisher.Flush();
        Assert.Equal((0, ""), (outcome.ReceiverCount, _east.Transport.Written));
    }

    [Fact]
    public void OpenRequests_AndTheAnswersToTheirAnswers_EndWithTheirImport()
    {
        var export = new ExportOptions { Subject = "price", IsService = true, HasManyResponses = true };
        var options = Sharing(new() { Account = "EAST", Subject = "price", IsService = true }, export);
        _accounts.Apply(options);
        _east.Subscribe(">");
        _west.Subscribe("inbox");
        Publish(_west, "price", "inbox");
        var open = _east.Transport.Written.Split(' ')[3];
        _accounts.Apply(options with { Accounts = [.. options.Accounts, new AccountOptions { Name = "NORTH" }] });
        _east.Connection.Dispatcher.Dispatch(Message(open, "back") with { Payload = "x"u8, TotalSizeDigits = "1"u8 });
        _east.Connection.Dispatcher.Flush();
        var (back, east) = (_west.Transport.Written.Split(' ')[3], _accounts.Find("EAST")!.Replies);
        Assert.False(east.IsAbandoned(Encoding.ASCII.GetBytes(open)));

        _accounts.Apply(options with { Accounts = [options.Accounts[0], options.Accounts[1] with { Imports = [] }] });

        var before = _west.Transport.Written;
        Assert.True(east.IsAbandoned(Encoding.ASCII.GetBytes(open)));
        Publish(_east, open);
        Assert.Equal((before, 0), (_west.Transport.Written, Publish(_west, back)));
    }

    [Fact]
    public void UnansweredRequestsOfOneImporter_CostNoOtherItsAnswer()
    {
        var options = Sharing(new() { Account = "EAST", Subject = "price", IsService = true }, new ExportOptions { Subject = "price", IsService = true });
        _accounts.Apply(options);
        _east.Subscribe("price");
        _west.Subscribe("inbox");
        Publish(_west, "price", "inbox");
        var (replies, flooding) = (_accounts.Find("EAST")!.Replies, _accounts.GetOrAdd("NORTH").Replies);
        var first = replies.Expect(flooding, "inbox"u8, options.Accounts[0].Exports[0]);
        for (var count = 0; count < ServiceReplies.MaxCount; count++)
        {
            replies.Expect(flooding, "inbox"u8, options.Accounts[0].Exports[0]);
        }

        Publish(_east, _east.Transport.Written.Split(' ')[3]);

        Assert.Equal("MSG inbox 1 0\r\n\r\n", _west.Transport.Written);
        Assert.True(replies.IsAbandoned(first));
    }

    [Fact]
    public void ExpiredRequestsOfQuietImporters_LeaveRoomForABusyOne()
    {
        var (time, export) = (new FakeTimeProvider(), new ExportOptions { Subject = "price", IsService = true });
        var (replies, busy) = (new ServiceReplies(new SubjectRouter(), time, "s"), _accounts.GetOrAdd("WEST").Replies);
        for (var count = 0; count < ServiceReplies.MaxCount; count++)
        {
            replies.Expect(_accounts.GetOrAdd($"QUIET{count % 1024}").Replies, "inbox"u8, export);
        }

        time.Advance(2 * export.Threshold);
        _west.Subscribe("inbox");
        var open = Enumerable.Range(0, 200).Select(_ => replies.Expect(busy, "inbox"u8, export)).ToList();

        Assert.DoesNotContain(open, subject => replies.IsAbandoned(subject));
    }

    [Fact]
    public void SubscriptionOfTheServer_GetsAnImportedStream_OnlyWhileItIsImported()
    {
        var importing = Sharing(new ImportOptions { Account = "EAST", Subject = "d.>" }, new ExportOptions { Subject = "d.>" });
        _accounts.Apply(importing);
        var mirror = _west.Connection.Account.Router.SubscribeWithImports("d.1"u8.ToArray(), new Mirror());
        Assert.Equal(1, Publish(_east, "d.1"));
        _accounts.Apply(new GatewayOptions());
        Assert.Equal(0, Publish(_east, "d.1"));
        _accounts.Apply(importing);
        Assert.Equal(1, Publish(_east, "d.1"));
        mirror.Dispose();
        Assert.Equal((0, 0), (Publish(_east, "d.1"), Publish(_west, "d.1")));
    }

    [Theory]
    [InlineData("workers", 0)]
    [InlineData("others", 1)]
    public void SubjectThatIsDeniedToAQueueGroup_DoesNotReachItThroughAWildcard(string group, int expected)
    {
        _accounts.Apply(Sharing(new ImportOptions { Account = "EAST", Subject = "jobs.*" }, new ExportOptions { Subject = "jobs.*" }));
        _west.Restrict(new UserPermissions { Subscribe = new() { Deny = ["jobs.secret workers"] } });
        _west.Subscribe("jobs.*", queueGroup: group);
        Assert.Equal((expected, expected, 1), (Publish(_west, "jobs.secret"), Publish(_east, "jobs.secret"), Publish(_west, "jobs.other")));
    }

    [Fact]
    public void MappingOfTheExporter_NeedsNoPermissionOfTheImportersUser()
    {
        var options = Sharing(new() { Account = "EAST", Subject = "price", IsService = true }, new ExportOptions { Subject = "price", IsService = true });
        _accounts.Apply(options with { Accounts = [options.Accounts[0] with { Mappings = [new("price", [new("price.v2")])] }, options.Accounts[1]] });
        _east.Subscribe("price.v2");
        _west.Restrict(new UserPermissions { Publish = new() { Allow = ["price"] } });
        _west.Connection.Dispatcher.Dispatch(Message("price") with { Publisher = _west.Connection });
        _west.Connection.Dispatcher.Flush();
        Assert.StartsWith("MSG price.v2 ", _east.Transport.Written, StringComparison.Ordinal);
    }

    [Fact]
    public void ImportedStream_IsNotImportedAgain_SoAccountsMayImportAllOfThemselvesAndOfEachOther()
    {
        _accounts.Apply(new GatewayOptions { Accounts = [Importing("EAST"), Importing("WEST")] });
        _east.Subscribe(">");
        _west.Subscribe(">");
        var store = new Store();
        _west.Connection.Account.Router.Replace([], [store.Capture("EAST.>")]);

        Assert.Equal(4, Publish(_east, "a"));
        var lines = _east.Transport.Written.Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(["MSG EAST.a 1 0", "MSG a 1 0"], lines.Order(StringComparer.Ordinal));
        Assert.Equal(("MSG EAST.a 1 0\r\n\r\n", "EAST.a"), (_west.Transport.Written, store.Subject));

        static AccountOptions Importing(string name) => new()
        {
            Name = name,
            Exports = [new() { Subject = ">" }],
            Imports = [new() { Account = "EAST", Subject = ">", To = "EAST.>" }, new() { Account = "WEST", Subject = ">", To = "WEST.>" }],
        };
    }

    /// <summary>The check of the configuration does not see such a loop. With several exporters, each round would multiply the requests.</summary>
    [Fact]
    public void RequestThatMappingsLeadInALoop_PassesEachExportOnce()
    {
        _accounts.Apply(new GatewayOptions { Accounts = [Looping("EAST", "WEST"), Looping("WEST", "EAST")] });
        _east.Subscribe("out");
        Assert.Equal((1, 1), (Publish(_west, "out"), Publish(_west, "out")));

        static AccountOptions Looping(string name, string other) => new()
        {
            Name = name,
            Exports = [new() { Subject = "in", IsService = true }],
            Imports = [new() { Account = other, Subject = "in", To = "out", IsService = true }],
            Mappings = [new("in", [new("out")])],
        };
    }

    [Fact]
    public void ReportOfALatency_ThatReachesAMeasuredService_IsNotMeasured()
    {
        _accounts.Apply(new GatewayOptions { Accounts = [Reporting("EAST", "WEST"), Reporting("WEST", "EAST")] });
        _east.Subscribe("EAST.>");
        _west.Subscribe("WEST.>");

        _west.Connection.Dispatcher.Dispatch(Message("EAST.price") with { Publisher = _west.Connection });
        _west.Connection.Dispatcher.Flush();

        Assert.Equal((1, 1), (_east.Transport.Written.Split("MSG EAST.").Length - 1, _west.Transport.Written.Split("MSG WEST.times").Length - 1));

        static AccountOptions Reporting(string name, string other) => new()
        {
            Name = name,
            Exports = [new() { Subject = $"{name}.>", IsService = true, Latency = new($"{other}.times") }],
            Imports = [new() { Account = other, Subject = $"{other}.>", IsService = true }],
        };
    }

    /// <summary>Each account passes a request on twice, so the last of 16 would get it 32,768 times.</summary>
    [Fact]
    public void RequestThatImportsMultiply_IsForwardedALimitedNumberOfTimes()
    {
        string[] names = ["WEST", .. Enumerable.Range(0, 14).Select(static number => $"A{number}"), "EAST"];
        _accounts.Apply(new GatewayOptions
        {
            Accounts =
            [
                .. names.Select((name, place) => new AccountOptions
                {
                    Name = name,
                    Exports = [new() { Subject = "s.*", IsService = true }],
                    Imports = name == "EAST" ? [] : [Import(names[place + 1], "s.*"), Import(names[place + 1], "s.x")],
                }),
            ],
        });
        _east.Subscribe("s.x");

        Assert.InRange(Publish(_west, "s.x"), 1, 2048);

        static ImportOptions Import(string account, string subject) => new() { Account = account, Subject = subject, IsService = true };
    }

    /// <summary>A consumer, a republish or a will of the importer can send it. Without the header it would pass for a request of the exporter.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("NATS/1.0\r\nNats-Request-Info: {\"acc\":\"EAST\"}\r\n\r\n")]
    [InlineData("NATS/1.0\r\nnats-request-info : {\"acc\":\"EAST\"}\r\n\r\n")]
    [InlineData("NATS/1.0\r\nA: b\nNats-Request-Info: {\"acc\":\"EAST\"}\r\n\r\n")]
    [InlineData("NATS/1.0\nNats-Request-Info: {\"acc\":\"EAST\"}\r\n\r\n")]
    [InlineData("\r\n\r\n")]
    [InlineData("junk\r\n\r\n")]
    [InlineData("NATS/1.0\r\nno colon\r\n\r\n")]
    [InlineData("NATS/1.0\r\nA: b\n\nC: d\r\n\r\n", "A: b  C: d\r\n")]
    [InlineData("NATS/1.0\r\nA: b\r\n\r\nC: d\r\n\r\n", "A: b\r\n")]
    public void RequestThatTheServerSendsThroughAnImport_NamesTheImporter(string headers, string kept = "")
    {
        _accounts.Apply(Sharing(new() { Account = "EAST", Subject = "price", IsService = true }, new ExportOptions { Subject = "price", IsService = true }));
        _east.Connection.Options = new() { Headers = true };
        _east.Subscribe("price");
        var publisher = _west.Connection.Account.Router.CreatePublisher();
        publisher.Publish(new PublishedMessage { Subject = "price"u8, Headers = Encoding.ASCII.GetBytes(headers) });
        publisher.Flush();
        Assert.EndsWith("NATS/1.0\r\n" + kept + "Nats-Request-Info: {\"acc\":\"WEST\"}\r\n\r\n\r\n", _east.Transport.Written, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void UserOfARequest_ReachesAThirdAccount_OnlyIfItsOwnAccountSharesIt(bool isShared)
    {
        ExportOptions[] exports = [new() { Subject = "price", IsService = true, Latency = new("times") }];
        var import = new ImportOptions { Account = "NORTH", Subject = "price", IsService = true, IsShared = isShared };
        _accounts.Apply(new GatewayOptions
        {
            Accounts =
            [
                new AccountOptions { Name = "WEST", Imports = [import] },
                new AccountOptions { Name = "NORTH", Exports = exports, Imports = [import with { Account = "EAST", IsShared = true }] },
                new AccountOptions { Name = "EAST", Exports = exports },
            ],
        });
        (_west.Connection.Options, _east.Connection.Options) = (new() { User = "ann" }, new() { Headers = true });
        _east.Subscribe(">");
        _west.Connection.Dispatcher.Dispatch(Message("price") with { Publisher = _west.Connection });
        _west.Connection.Dispatcher.Flush();

        // Once in the header of the request, and once in the report of its latency.
        Assert.Equal(2, _east.Transport.Written.AsSpan().Count("\"WEST\""));
        Assert.Equal(isShared ? 2 : 0, _east.Transport.Written.AsSpan().Count("\"ann\""));
    }

    [Theory]
    [InlineData("box.NORTH.key")]
    [InlineData("box.WEST.key")]
    [InlineData("orders.new")]
    public void DeliveryThroughAServiceImport_KeepsItsSubjectForSubscribers(string stored)
    {
        _accounts.Apply(Sharing(
            new() { Account = "EAST", Subject = "box.WEST.in", IsService = true },
            new ExportOptions { Subject = "box.*.>", IsService = true, AccountTokenPosition = 2 }));
        _east.Subscribe("box.>");
        _east.Connection.Account.Router.Replace([], [new Store().Capture("box.>")]);
        Deliver("box.WEST.in", stored);
        Assert.StartsWith($"MSG {stored} ", _east.Transport.Written, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("box.other.key", "box.own.in")]
    [InlineData("box.own.key", "box.own.key")]
    [InlineData("orders.new", "orders.new")]
    public void DeliveryThroughAServiceImport_IsStoredUnderNoSubjectOfTheStreamThatIsNotImported(string stored, string expected)
    {
        _accounts.Apply(Sharing(
            new() { Account = "EAST", Subject = "box.own.*", IsService = true }, new ExportOptions { Subject = "box.own.*", IsService = true }));
        var (boxes, orders) = (new Store(), new Store());
        _east.Connection.Account.Router.Replace([], [boxes.Capture("box.>"), orders.Capture("orders.>")]);
        Deliver("box.own.in", stored);
        Assert.Equal(expected, boxes.Subject);
    }

    [Fact]
    public void ExportWithTheSubjectOfAnImport_GoesBeforeAPatternThatCoversIt()
    {
        _accounts.Apply(Sharing(
            new ImportOptions { Account = "EAST", Subject = "a.list", IsService = true },
            new ExportOptions { Subject = "a.>", IsService = true, Threshold = TimeSpan.FromTicks(-1) },
            new ExportOptions { Subject = "a.list", IsService = true, Threshold = TimeSpan.MaxValue }));
        _east.Subscribe("a.list");
        _west.Subscribe("inbox");
        Publish(_west, "a.list", "inbox");
        Assert.Equal(1, Publish(_east, _east.Transport.Written.Split(' ')[3]));
    }

    public void Dispose()
    {
        _east.Dispose();
        _west.Dispose();
        _route.Dispose();
    }

    private static GatewayOptions Sharing(ImportOptions import, params ExportOptions[] exports) =>
        new() { Accounts = [new AccountOptions { Name = "EAST", Exports = exports }, new AccountOptions { Name = "WEST", Imports = [import] }] };

    private static int Publish(FakeClient client, string subject, string replyTo = "")
    {
        var outcome = client.Connection.Dispatcher.Dispatch(Message(subject, replyTo));
        client.Connection.Dispatcher.Flush();
        return outcome.ReceiverCount;
    }

    private static PublishedMessage Message(string subject, string replyTo = "") =>
        new() { Subject = Encoding.ASCII.GetBytes(subject), ReplyTo = Encoding.ASCII.GetBytes(replyTo), TotalSizeDigits = "0"u8 };

    /// <summary>Sends a stored message as a push consumer of the importer does.</summary>
    private void Deliver(string subject, string stored)
    {
        var publisher = _west.Connection.Account.Router.CreatePublisher();
        publisher.Publish(Message(subject, "$JS.ACK.S.C.1.1.1.1.0") with { StoredSubject = Encoding.ASCII.GetBytes(stored) });
        publisher.Flush();
    }

    private sealed class Store : IInternalSubscriber
    {
        /// <summary>The subject under which a stream would store the last message.</summary>
        public string? Subject { get; private set; }

        public InternalSubscription Capture(string pattern) =>
            new(Encoding.ASCII.GetBytes(pattern), this, predicate: null, InterestScope.ThisServer) { TakesImports = true };

        public void OnMessage(in PublishedMessage message) =>
            Subject = Encoding.ASCII.GetString(DeniedSubjects.HasOne(message) ? message.Subject : message.ShownSubject);

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush.
        }
    }

    private sealed class Mirror : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message) => Assert.Equal("d.1", Encoding.ASCII.GetString(message.Subject));

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush.
        }
    }

    private sealed class SilentSource : IAccountSource
    {
        public List<string> Asked { get; } = [];

        public bool TryFetch(string account, out Task search)
        {
            Asked.Add(account);
            search = new TaskCompletionSource().Task;
            return true;
        }
    }
}
