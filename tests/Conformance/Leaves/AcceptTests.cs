using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>A hub for leaves that the tests play themselves.</summary>
public sealed class OneHub : Sites
{
    public Site Hub { get; private set; } = null!;

    public string Configure(string mayPublish = "open.>") => $$"""
        {{Hub.JetStream("centre")}}
        leafnodes { {{Hub.Listen}}, min_version: "2.9.0" }
        system_account: SYS
        accounts {
          A {
            users: [
              { user: a, password: a }
              { user: client, password: client, allowed_connection_types: [STANDARD] }
              { user: narrow, password: narrow, allowed_connection_types: [LEAFNODE], permissions { publish: "{{mayPublish}}" } }
            ]
            mappings { "old.*": "new.$1" }
          }
          ONE { users: [ { user: one, password: one } ], limits { max_leafnodes: 1, max_subscriptions: 2, max_payload: 10 } }
          SYS { users: [ { user: sys, password: sys } ] }
        }
        """;

    public override async ValueTask InitializeAsync()
    {
        Hub = Add('B', "hub");
        await Hub.StartAsync(Configure());
    }
}

/// <summary>The port for leaves, with logins and lines that no real server would send.</summary>
public sealed class AcceptTests(OneHub fixture) : IClassFixture<OneHub>
{
    private readonly string _name = UniqueName.Next("s");

    private Site Hub => fixture.Hub;

    [Theory]
    [InlineData("a", ""","pass":"wrong" """, "Authorization Violation")]
    [InlineData("client", "", "Authorization Violation")]
    [InlineData("a", ""","lang":"go" """, "attempted to connect to leaf node port")]
    [InlineData("a", ""","version":"2.8.4" """, "connection rejected since minimum version required is \"2.9.0\"")]
    [InlineData("a", ""","cluster":"a b" """, "cluster name cannot contain spaces")]
    public async Task A_login_is_refused_with_its_reason(string user, string more, string error)
    {
        using var leaf = await RawClient.ConnectAsync(Hub.LeafPort);

        await leaf.SendAsync(Connect(user, more));

        Assert.StartsWith($"-ERR '{error}", await leaf.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_shared_system_account_is_closed_without_an_error_and_the_log_has_the_advice()
    {
        using var leaf = await RawClient.ConnectAsync(Hub.LeafPort);

        await leaf.SendAsync(Connect("sys", ""","domain":"centre" """));

        Assert.Empty(await leaf.ReadToEndAsync());
        await Hub.Process.WaitForLogAsync("give each side a domain of its own");
    }

    [Fact]
    public async Task A_handshake_has_room_for_few_other_lines()
    {
        using var leaf = await RawClient.ConnectAsync(Hub.LeafPort);

        await leaf.SendAsync(string.Concat(Enumerable.Repeat("+OK\r\n", 100)) + Connect("a", ""));

        Assert.DoesNotContain("LS+", await leaf.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("LS+ >\r\n")]
    [InlineData("LMSG a 1\r\nx\r\n")]
    [InlineData("CONNECT {\"user\":7}\r\n")]
    [InlineData("INFO {\"compression\":\"s2_fast\"}\r\n\0\u00ff\u00ff\u00ffxxxx")]
    public async Task Nothing_is_taken_before_a_login(string bytes)
    {
        using var leaf = await RawClient.ConnectAsync(Hub.LeafPort);

        await leaf.SendAsync(bytes);

        Assert.DoesNotContain("LS+", await leaf.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("LMSG a b c 1\r\nx\r\n")]
    [InlineData("LMSG a\rb 1\r\nx\r\n")]
    [InlineData("HMSG a 5 1\r\nx\r\n")]
    [InlineData("LMSG a 999999999\r\n")]
    [InlineData("LS+ a q\r\n")]
    [InlineData("RMSG SYS a 1\r\nx\r\n")]
    [InlineData("CONNECT {\"user\":\"sys\",\"pass\":\"sys\"}\r\n")]
    public async Task A_wrong_line_ends_that_connection_alone_with_its_interest(string line)
    {
        using var good = await LogInAsync("a");
        using var bad = await LogInAsync("a");
        var client = await Hub.ConnectAsync("a");
        await bad.RoundTripAsync($"LS+ {_name}\r\n");

        await bad.SendAsync(line);
        await bad.ReadToEndAsync();

        Assert.True((await client.RequestAsync(_name, [])).IsNoResponders);
        await good.ReadUntilAsync($"LS- {_name}\r\n");
    }

    /// <summary>A consumer would answer a pull there with a stored message, which the service takes for the server's request.</summary>
    [Theory]
    [InlineData("$SYS.REQ.USER.AUTH")]
    [InlineData("_GR_.aaaaaa.bbbbbb.$SYS.REQ.USER.AUTH")]
    public async Task A_request_names_no_auth_callout_for_its_answer(string reply)
    {
        var client = await Hub.ConnectAsync("a");
        var requests = client.Subscribe(_name);
        await client.RoundTripAsync();
        using var leaf = await LogInAsync("a");

        await leaf.RoundTripAsync($"LMSG {_name} {reply} 1\r\nx\r\nLMSG {_name} inbox 1\r\ny\r\n");

        Assert.Equal("y", (await requests.NextAsync()).Text);
    }

    [Fact]
    public async Task Extreme_interest_does_no_harm()
    {
        using var one = await LogInAsync("a");
        using var two = await LogInAsync("a");
        using var watcher = await LogInAsync("a");
        var deep = string.Join('.', Enumerable.Repeat('a', 16_000));

        await one.RoundTripAsync($"LS+ {deep}\r\nLMSG {deep} 0\r\n\r\nLS- {deep}\r\nLS- never\r\nLS+ a..b\r\nLS+ {_name} q 999999999\r\n");
        await two.RoundTripAsync($"LS+ {_name} q 999999999\r\nLS+ {_name} q 0\r\nLS+ {_name} q 999999999\r\n");

        Assert.DoesNotMatch(@"LS\+ \S+ q (-|\d{10})|a\.\.b|a\.a\.a", await watcher.RoundTripAsync());
    }

    [Fact]
    public async Task A_denied_subject_is_not_announced_and_ends_the_connection()
    {
        var client = await Hub.ConnectAsync("a");
        var (closed, _) = (client.Subscribe(_name), client.Subscribe($"open.{_name}"));
        await client.RoundTripAsync();
        using var leaf = await RawClient.ConnectAsync(Hub.LeafPort);

        await leaf.SendAsync(Connect("narrow") + $"LMSG {_name} 1\r\nx\r\n");
        var heard = await leaf.ReadToEndAsync();
        await client.RoundTripAsync();

        Assert.Contains("\"export\":{\"allow\":[\"open.", heard, StringComparison.Ordinal);
        Assert.Contains($"LS+ open.{_name}\r\n", heard, StringComparison.Ordinal);
        Assert.DoesNotContain($"LS+ {_name}", heard, StringComparison.Ordinal);
        Assert.EndsWith($"-ERR 'Permissions Violation for Publish to \"{_name}\"'\r\n", heard, StringComparison.Ordinal);
        Assert.Null(closed.TakeOrNull());
    }

    [Fact]
    public async Task A_reload_ends_only_the_leaves_whose_permissions_have_changed()
    {
        using var kept = await LogInAsync("a");
        using var changed = await LogInAsync("narrow");

        await Hub.ReloadAsync(fixture.Configure("other.>"));
        await changed.ReadToEndAsync();
        await Hub.ReloadAsync(fixture.Configure());

        await kept.RoundTripAsync();
        Assert.Contains("Credentials Revoked", Hub.Process.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_limits_of_an_account_hold_for_its_leaves()
    {
        using var first = await LogInAsync("one");
        using var second = await RawClient.ConnectAsync(Hub.LeafPort);

        await second.SendAsync(Connect("one"));

        Assert.Equal("-ERR 'maximum account active connections exceeded'\r\n", await second.ReadToEndAsync());
        Assert.Contains("maximum subscriptions exceeded", await first.RoundTripAsync("LS+ a\r\nLS+ b\r\nLS+ c\r\n"), StringComparison.Ordinal);
        await first.SendAsync("LMSG a 11\r\n");
        Assert.EndsWith("-ERR 'Maximum Payload Violation'\r\n", await first.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_second_connection_of_a_remote_replaces_the_first()
    {
        var same = $$""","name":"{{_name}}","remote_account":"SHOP" """;
        using var first = await LogInAsync("a", same);
        using var second = await LogInAsync("a", same);

        Assert.EndsWith("-ERR 'Duplicate Remote LeafNode Connection'\r\n", await first.ReadToEndAsync(), StringComparison.Ordinal);
        await second.RoundTripAsync();
    }

    [Fact]
    public async Task An_isolated_leaf_hears_only_of_the_hubs_own_interest()
    {
        using var lonely = await LogInAsync("a", ""","isolate":true""");
        using var other = await LogInAsync("a");
        var client = await Hub.ConnectAsync("a");

        await other.RoundTripAsync($"LS+ {_name}.leaf\r\n");
        client.Subscribe($"{_name}.hub");

        Assert.DoesNotContain($"{_name}.leaf", await lonely.ReadUntilAsync($"LS+ {_name}.hub\r\n"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_mapped_message_reaches_the_hub_and_does_not_come_back()
    {
        using var leaf = await LogInAsync("a");
        var client = await Hub.ConnectAsync("a");
        var mapped = client.Subscribe($"new.{_name}");
        await client.RoundTripAsync();

        var heard = await leaf.RoundTripAsync($"LS+ new.{_name}\r\nLMSG old.{_name} 1\r\nx\r\n");

        Assert.Equal("x", (await mapped.NextAsync()).Text);
        Assert.DoesNotContain("LMSG", heard, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_answer_to_a_request_from_a_super_cluster_takes_the_way_that_it_names()
    {
        using var hub = await LogInAsync("a", ""","is_hub":true""");
        var client = await Hub.ConnectAsync("a");
        client.Subscribe(_name, request => client.Publish(request.ReplyTo, Encoding.ASCII.GetBytes(request.ReplyTo)));
        await client.RoundTripAsync();

        await hub.SendAsync($"LS+ _GR_.>\r\nLMSG {_name} _GR_.abcdef.ghijkl.inbox.1 0\r\n\r\n");

        await hub.ReadUntilAsync("LMSG _GR_.abcdef.ghijkl.inbox.1 7\r\ninbox.1\r\n");
        await hub.SendAsync($"LS+ inbox.1\r\nLMSG {_name} _GR_.abcdef.ghijkl.inbox.1 0\r\n\r\n");
        await hub.ReadUntilAsync("LMSG inbox.1 7\r\ninbox.1\r\n");
    }

    [Fact]
    public async Task The_system_account_hears_of_leaves_and_can_kick_them()
    {
        var admin = await Hub.ConnectAsync("sys");
        var events = admin.Subscribe("$SYS.ACCOUNT.A.*");
        await admin.RoundTripAsync();
        using var leaf = await LogInAsync("a", $$""","name":"{{_name}}" """);

        var connected = await NextAsync("CONNECT");
        var (server, client) = (connected.GetProperty("server").GetProperty("id"), connected.GetProperty("client"));
        await admin.RequestAsync($"$SYS.REQ.SERVER.{server}.KICK", Encoding.ASCII.GetBytes($"{{\"cid\":{client.GetProperty("id")}}}"));

        Assert.Equal("Leafnode", client.GetProperty("kind").GetString());
        Assert.Equal("Kicked", (await NextAsync("DISCONNECT")).GetProperty("reason").GetString());

        async Task<JsonElement> NextAsync(string kind) => await events.NextAsync() is var next && next.Subject == $"$SYS.ACCOUNT.A.{kind}"
            && next.Text.Contains(_name, StringComparison.Ordinal) ? JsonElement.Parse(next.Payload) : await NextAsync(kind);
    }

    /// <summary>A region that is cut off from the former hub still has the mark of the connection to that hub.</summary>
    [Fact]
    public async Task Only_the_mark_of_an_open_connection_shows_a_loop()
    {
        using var former = await RawClient.ConnectAsync(Hub.LeafPort);
        var formerMark = MarkIn(await former.RoundTripAsync(Connect("a")));
        await former.LeaveAsync();
        using var leaf = await RawClient.ConnectAsync(Hub.LeafPort);
        var mark = MarkIn(await leaf.RoundTripAsync(Connect("a")));

        Assert.DoesNotContain("-ERR", await leaf.RoundTripAsync(formerMark), StringComparison.Ordinal);

        await leaf.SendAsync(mark);
        Assert.Contains("-ERR 'Loop detected", await leaf.ReadToEndAsync(), StringComparison.Ordinal);

        static string MarkIn(string lines) => lines.Split("\r\n").Last(static line => line.StartsWith("LS+ $LDS.", StringComparison.Ordinal)) + "\r\n";
    }

    private static string Connect(string user, string more = "") =>
        $$"""CONNECT {"version":"2.14.0","name":"{{UniqueName.Next("leaf")}}","headers":true,"user":"{{user}}","pass":"{{user}}"{{more}}}""" + "\r\n";

    private async Task<RawClient> LogInAsync(string user, string more = "")
    {
        var leaf = await RawClient.ConnectAsync(Hub.LeafPort);
        await leaf.RoundTripAsync(Connect(user, more));
        return leaf;
    }
}
