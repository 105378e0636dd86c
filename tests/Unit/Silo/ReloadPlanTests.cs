using System.Reflection;
using Bayou.Gateway.Logins;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Reloading;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>Reload of a configuration: changes that take effect, and those that it refuses.</summary>
[Trait("Features", "F4")]
public sealed class ReloadPlanTests
{
    private const string Users = """
        authorization { users: [
          { user: ann, password: a, permissions { publish: [ "p.>" ], subscribe: { deny: "s" } } }
          { user: bob, password: b }
        ] }
        """;

    [Theory]
    [InlineData("max_connections: 7", "max_connections = 7")]
    [InlineData("max_control_line: 2000", "max_control_line = 2000")]
    [InlineData("max_payload: 1k", "max_payload = 1000")]
    [InlineData("max_pending: 80mb", "max_pending = 83886080")]
    [InlineData("max_subscriptions: 3", "max_subscriptions = 3")]
    [InlineData("max_sub_tokens: 3", "max_sub_tokens = 3")]
    [InlineData("ping_interval: \"10s\"", "ping_interval = 10s")]
    [InlineData("ping_max: 3", "ping_max = 3")]
    [InlineData("write_deadline: \"3s\"", "write_deadline = 3s")]
    [InlineData("lame_duck_duration: \"40s\"", "lame_duck_duration = 40s")]
    [InlineData("lame_duck_grace_period: \"5s\"", "lame_duck_grace_period = 5s")]
    [InlineData("pidfile: x", "pid_file = x")]
    [InlineData("client_advertise: \"h:1\"", "client_advertise = h:1")]
    [InlineData("debug: true", "debug = true")]
    [InlineData("trace: true", "trace = true")]
    [InlineData("max_traced_msg_len: 5", "max_traced_msg_len = 5")]
    [InlineData("logtime: false", "logtime = false")]
    [InlineData("logtime_utc: true", "logtime_utc = true")]
    [InlineData("logfile: \"/var/log/x\"", "log_file = /var/log/x")]
    [InlineData("authorization { timeout: 3 }", "authorization timeout = 3s")]
    [InlineData("authorization { token: secret }", "authorization token")]
    [InlineData("authorization { users: [ { user: ann, password: secret } ] }", "authorization users")]
    [InlineData("bayou { allow_unprotected: true }", "allow_unprotected = true")]
    [InlineData("ports_file_dir: x", "ports_file_dir = x")]
    [InlineData("jetstream { enabled: false, max_file_store: 5 }", "JetStream max_file_store = 5")]
    [InlineData("jetstream { enabled: false, max_memory_store: 5 }", "JetStream max_mem_store = 5")]
    [InlineData("proxies { trusted: [ { key: UDXU4RCSJNZOIQHZNWXHXORDPRTGNJAHAHFRGZNEEJCPQTT2M7NLCNF4 } ] }", "proxies")]
    public void Change_TakesEffect(string text, string change)
    {
        var plan = Plan("", text);
        Assert.Null(plan.Refusal);
        Assert.Equal([change], plan.Changes);
        Assert.Empty(OptionDifference.Between(plan.Options!, Loading.Options(text)));
    }

    [Theory]
    [InlineData("port: 5", "port: old=4222, new=5")]
    [InlineData("host: 127.0.0.1", "host: old=0.0.0.0, new=127.0.0.1")]
    [InlineData("server_name: x", "server_name: old=, new=x")]
    [InlineData("http_port: 5", "http_port: old=, new=5")]
    [InlineData("max_closed_clients: 5", "max_closed_clients: old=10000, new=5")]
    [InlineData("cluster { port: 5, authorization { user: u, password: secret } }", "cluster")]
    [InlineData("streaming { cluster_id: x }", "streaming.cluster_id: old=test-cluster, new=x")]
    [InlineData("streaming { store: memory }", "streaming.store: old=File, new=Memory")]
    [InlineData("streaming { store_limits { max_msgs: 5 } }", "streaming.store_limits.max_msgs: old=1000000, new=5")]
    [InlineData("streaming { store_limits { channels { a { max_msgs: 5 } } } }", "streaming.store_limits.channels")]
    [InlineData("streaming { sv: true }", "streaming.sv: old=false, new=true")]
    [InlineData("streaming { cluster { node_id: a } }", "streaming.cluster")]
    [InlineData("bayou { mirror { servers: [ 'nats://u:secret@h' ], channels: [ a ] } }", "bayou.mirror")]
    [InlineData("bayou { replicas: 5 }", "bayou.replicas: old=3, new=5")]
    public void Change_TakesARestart_AndKeepsOutTheOthers(string text, string what)
    {
        var plan = Plan("", text + "\nmax_payload: 10");
        Assert.Equal($"config reload not supported for {what}", plan.Refusal);
        Assert.Null(plan.Options);
        Assert.Empty(plan.Changes);
    }

    [Theory]
    [InlineData("name: east", "cluster name = east")]
    [InlineData("routes: [ 'nats://h:6' ]", "cluster routes")]
    [InlineData("advertise: 'h:6'", "cluster advertise = h:6")]
    [InlineData("no_advertise: true", "cluster no_advertise = true")]
    [InlineData("connect_retries: 2", "cluster connect_retries = 2")]
    [InlineData("authorization { timeout: 3 }", "cluster authorization timeout = 3s")]
    [InlineData("permissions { import: a }", "cluster permissions")]
    public void ChangeOfTheCluster_TakesEffect(string text, string change) =>
        Assert.Equal([change], Plan("cluster { port: 5 }", $"cluster {{ port: 5, {text} }}").Changes);

    [Fact]
    public void PermissionsOfRoutes_StayTheSame_UnlessTheyChange()
    {
        var old = Loading.Options("cluster { port: 5, permissions { import: [ a, b ] } }");
        var same = ReloadPlan.Of(old, Loading.Options("cluster { port: 5, permissions { import: [ b, a ] } }"));
        Assert.Same(old.Gateway.Cluster!.Permissions, same.Options!.Gateway.Cluster!.Permissions);
        Assert.Equal(["cluster permissions"], ReloadPlan.Of(old, Loading.Options("cluster { port: 5, permissions { import: a } }")).Changes);
    }

    [Theory]
    [InlineData("", "jetstream { domain: d }", null)]
    [InlineData("jetstream: on", "", null)]
    [InlineData("cluster { port: 5 }", "cluster { port: 5 }, jetstream: on", null)]
    [InlineData("cluster { port: 5 }, jetstream: on", "cluster { port: 5 }", "jetstream: a member of a cluster cannot turn it off")]
    [InlineData("", "jetstream: on, port: 5", "port: old=4222, new=5")]
    [InlineData("jetstream { key: k }", "", "streaming.encryption_key")]
    [InlineData("streaming { store: memory }", "streaming { store: memory }, jetstream: on", "jetstream: the restart would empty the memory store")]
    public void TurningJetStreamOnOrOff_RestartsTheServer_UnlessItsStoreWouldSuffer(string old, string @new, string? refusal)
    {
        var plan = Plan(old, @new);
        Assert.Equal(refusal is null ? (null, "jetstream") : ($"config reload not supported for {refusal}", null), (plan.Refusal, plan.RestartReason));
    }

    [Fact]
    public void RoleThatLeavesTheCluster_IsNamed()
    {
        const string Member = "cluster { port: 5, routes: [ 'nats://h:6' ] }, jetstream: on";
        Assert.Equal("config reload not supported for bayou.role", Plan(Member, Member + ", bayou { role: gateway }").Refusal);
    }

    [Fact]
    public void Passwords_AreNotShown()
    {
        const string Text = "cluster {{ port: 5, authorization {{ user: u, password: {0} }} }}\nauthorization {{ user: v, password: {0} }}";
        Assert.Equal(["authorization password", "cluster authorization password"], Plan(Format(Text, "secret"), Format(Text, "other")).Changes.Order());
        const string Client = "authorization {{ user: v, password: {0} }}";
        Assert.Equal(["authorization password"], Plan(Format(Client, "secret"), Format(Client, "other")).Changes);
        const string Route = "cluster {{ port: 5, routes: [ \"nats://u:{0}@localhost:6\" ] }}";
        Assert.Equal(["cluster routes"], Plan(Format(Route, "secret"), Format(Route, "other")).Changes);
    }

    [Fact]
    public void UsersThatAreTheSame_StayTheSame()
    {
        var old = Loading.Options(Users);
        var plan = ReloadPlan.Of(old, Loading.Options("debug: true\n" + Users));
        Assert.Equal(["debug = true"], plan.Changes);
        Assert.Same(old.Gateway.Users, plan.Options!.Gateway.Users);
    }

    [Fact]
    public void ServiceForLogins_StaysTheSame_UnlessItsSettingsChange()
    {
        const string Issuer = "ABJHLOVMPA4CI6R5KLNGOB4GSLNIY7IOUPAJC4YFNDLQVIOBYQGUWVLA";
        const string Text = $"authorization {{ user: auth, password: p, auth_callout {{ issuer: {Issuer}, auth_users: [ auth ] }} }}";
        var old = Loading.Options(Text);
        Assert.Same(old.Gateway.Callout, ReloadPlan.Of(old, Loading.Options("debug: true\n" + Text)).Options!.Gateway.Callout);
        Assert.Equal(["auth_callout auth_users"], Plan(Text, Text.Replace("[ auth ]", "[ auth, b ]", StringComparison.Ordinal)).Changes);
        Assert.Equal("config reload not supported for authorization.auth_callout", Plan("authorization { user: auth, password: p }", Text).Refusal);
    }

    [Theory]
    [InlineData("\"p.>\"", "\"p.*\"")]
    [InlineData("deny: \"s\"", "deny: \"t\"")]
    [InlineData("bob, password: b", "bob, password: c")]
    public void UserThatHasChanged_IsSeen(string old, string @new) =>
        Assert.Equal(["authorization users"], Plan(Users, Users.Replace(old, @new, StringComparison.Ordinal)).Changes);

    [Fact]
    public void NothingNew_IsNoRefusal()
    {
        const string Text = Users
            + "\nstreaming { store_limits { channels { a { max_msgs: 5 } } }, cluster { node_id: c, peers: [ a, b ] } }\ncluster { port: 5, routes: [ "
            + "\"nats://x:1\" ] }";
        var plan = Plan(Text, Text);
        Assert.Null(plan.Refusal);
        Assert.Empty(plan.Changes);
    }

    [Fact]
    public void Authenticator_StaysForAsLongAsItsUsersDo()
    {
        var options = Loading.Options(Users).Gateway;
        var settings = GatewaySettings.Of(options, TimeProvider.System);
        var first = settings.Authenticators;
        Assert.Same(first, settings.Next(options with { MaxPayloadBytes = 10 }, TimeProvider.System).Authenticators);
        Assert.NotSame(first, settings.Next(options with { Users = [.. options.Users] }, TimeProvider.System).Authenticators);
        Assert.NotSame(first, settings.Next(options with { Users = [], AuthToken = "t" }, TimeProvider.System).Authenticators);
    }

    /// <summary>Only options that can be set are compared: one that a constructor sets would change without notice.</summary>
    [Fact]
    public void EveryOption_IsCompared() => Assert.Empty(
        OptionsOf(typeof(ServerOptions), [])
            .Where(static option => !option.CanWrite
                && option.DeclaringType!.GetField($"<{option.Name}>k__BackingField", BindingFlags.NonPublic | BindingFlags.Instance) is not null)
            .Select(static option => $"{option.DeclaringType!.Name}.{option.Name}"));

    private static IEnumerable<PropertyInfo> OptionsOf(Type type, HashSet<Type> seen)
    {
        if (type.Namespace?.StartsWith("Bayou", StringComparison.Ordinal) != true || !seen.Add(type))
        {
            return [];
        }

        var own = type.GetProperties(BindingFlags.Public | BindingFlags.Instance);
        return [.. own, .. own.SelectMany(static option => option.PropertyType.GetGenericArguments().Append(option.PropertyType))
            .SelectMany(held => OptionsOf(held, seen))];
    }

    private static ReloadPlan Plan(string old, string @new) => ReloadPlan.Of(Loading.Options(old), Loading.Options(@new));

    private static string Format(string text, string password) => string.Format(System.Globalization.CultureInfo.InvariantCulture, text, password);
}
