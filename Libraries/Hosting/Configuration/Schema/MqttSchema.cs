using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>mqtt { }</c>: how MQTT clients connect, and what their sessions may hold. Only a port turns MQTT on.</summary>
internal static class MqttSchema
{
    private const string WithoutConsumers = "sessions have no consumers here";

    private static readonly OptionSchema<ServerOptions> LoginKeys = new(
        Set<string>("user", Option.String, (m, value) => m with { User = NullIfEmpty(value) }).Or("username")
            .Means("User name that MQTT clients must send."),
        Set<string>("password", Option.String, (m, value) => m with { Password = value }).Or("pass")
            .Means("Password of that user, plain or as a bcrypt hash.").Secret("Gateway.Mqtt.Password"),
        Set<string>("token", Option.String, (m, value) => m with { AuthToken = value })
            .Means("Token that MQTT clients must send as their password.").Secret("Gateway.Mqtt.AuthToken"),
        Set<TimeSpan>("timeout", Option.Seconds, (m, value) => m with { AuthTimeout = value == TimeSpan.Zero ? null : value })
            .Means("Seconds an MQTT client has to send CONNECT. Default: 30, or `timeout` of the other clients if that is longer."));

    private static readonly OptionSchema<ServerOptions> Keys = new(
        Option.Checked<ServerOptions>("listen", OptionType.Address, SetListen)
            .Means("Address for MQTT clients: `host:port`, or a port."),
        Set<int>("port", Option.Int32, (m, value) => m with { Port = ListenAddress.ToPort(value) }).Within(-1, 65535)
            .Means("Port for MQTT clients; -1 picks a free one, 0 turns them off.", "0"),
        Option.Checked<ServerOptions>("host", OptionType.String, (o, value, entry, reader) => SetHost(o, (string)value, entry, reader)).Or("net")
            .Means("Address for MQTT clients.", "0.0.0.0"),
        TlsSchema.Mqtt,
        Option.Block("authorization", LoginKeys).Or("authentication")
            .Means("Credentials of MQTT clients, instead of the single user or token of `authorization` at the top."),
        Set<string>("no_auth_user", Option.String, (m, value) => m with { NoAuthUser = NullIfEmpty(value) })
            .Means("Name of the user in `authorization.users` or `accounts` that an MQTT client without credentials becomes."),
        Set<int>("max_ack_pending", Option.Int32, (m, value) => m with { MaxAckPending = value > 0 ? value : new MqttOptions().MaxAckPending })
            .Or("max_pending", "max_inflight").Within(0, ushort.MaxValue)
            .Means("Messages that a client is sent before it acknowledges one.", "1024").Reloads("Gateway.Mqtt.MaxAckPending", "MQTT max_ack_pending"),
        Set<int>("max_waiting", Option.Int32, (m, value) => m with { MaxWaiting = value }).Within(1, int.MaxValue)
            .Means("Messages that may wait for one session. Beyond that, its oldest ones are dropped.", "100000")
            .Reloads("Gateway.Mqtt.MaxWaiting", "MQTT max_waiting"),
        Set<int>("max_subscriptions", Option.Int32, (m, value) => m with { MaxSubscriptions = value }).Within(1, ushort.MaxValue)
            .Means("Topic filters of one session.", "50000").Reloads("Gateway.Mqtt.MaxSubscriptions", "MQTT max_subscriptions"),
        Set<int>("max_share_members", Option.Int32, (m, value) => m with { MaxShareMembers = value }).Within(1, ushort.MaxValue)
            .Means("Members of one shared subscription, those that are away included. Each write of it lists them all.", "10000")
            .Reloads("Gateway.Mqtt.MaxShareMembers", "MQTT max_share_members"),
        Set<int>("max_sessions", Option.Int32, (m, value) => m with { MaxSessions = value }).Within(1, int.MaxValue)
            .Means("Sessions of an account whose clients are away. At this number, a new client is refused if it asks for a session that lasts.", "1000000")
            .Reloads("Gateway.Mqtt.MaxSessions", "MQTT max_sessions"),
        Set<TimeSpan>("max_session_expiry", Option.Duration, (m, value) => m with { MaxSessionExpiry = value })
            .Or("consumer_inactive_threshold", "consumer_auto_cleanup")
            .Means("Longest time that a session outlives its connection; 0 for no limit.", "0s")
            .Reloads("Gateway.Mqtt.MaxSessionExpiry", "MQTT max_session_expiry"),
        Set<int>("max_keep_alive", Option.Int32, (m, value) => m with { MaxKeepAliveSeconds = value }).Within(0, ushort.MaxValue)
            .Means("Seconds of keep alive that a client of version 5 is given if it asks for more, or for none; 0 for no limit.", "0")
            .Reloads("Gateway.Mqtt.MaxKeepAliveSeconds", "MQTT max_keep_alive"),
        Set<int>("stream_replicas", Option.Int32, (m, value) => m with { StreamReplicas = Math.Max(0, value) })
            .Means("Replicas of the streams that are created for an account; 0 for one on each server, up to three.", "0")
            .Reloads("Gateway.Mqtt.StreamReplicas", "MQTT stream_replicas"),
        Set<string>("js_domain", Option.String, (m, value) => m with { Domain = NullIfEmpty(value) })
            .Means("At a leaf without `jetstream`: the domain of the hub that [keeps its sessions](mqtt.md#a-leaf-without-jetstream)."),
        Set<bool>("reject_qos2_publish", Option.Boolean, (m, value) => m with { RejectsQos2 = value })
            .Means("Disconnect a client that publishes with QoS 2.", "false"),
        Set<bool>("downgrade_qos2_subscribe", Option.Boolean, (m, value) => m with { DowngradesQos2 = value })
            .Means("Grant subscriptions QoS 1 at most.", "false"),
        Option.NotYet<ServerOptions>("ack_wait", because: "a message is sent again when its client reconnects, as MQTT has it").Or("ackwait"),
        Option.NotYet<ServerOptions>("js_api_timeout", because: "the streams are reached without the API").Or("api_timeout"),
        Option.NotYet<ServerOptions>("consumer_replicas", because: WithoutConsumers),
        Option.NotYet<ServerOptions>("consumer_memory_storage", because: WithoutConsumers));

    public static readonly ConfigOption<ServerOptions> Block = Option.Block("mqtt", Keys)
        .Means("[MQTT clients](../programs/mqtt.md), on a port of their own and on the WebSocket port. They need `jetstream`, or `js_domain`.");

    private static ServerOptions SetListen(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        options = Change(options, mqtt => mqtt with { Port = ListenAddress.ToPort(address.Port) });
        return address.Host is null ? options : SetHost(options, address.Host, entry, reader);
    }

    private static ServerOptions SetHost(ServerOptions options, string host, ConfigEntry entry, SchemaReader reader) =>
        reader.ResolveHost(entry, host) is { } address ? Change(options, mqtt => mqtt with { Host = address }) : options;

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;

    private static ConfigOption<ServerOptions> Set<TValue>(
        string name, Func<string, Func<ServerOptions, TValue, ServerOptions>, ConfigOption<ServerOptions>> make, Func<MqttOptions, TValue, MqttOptions> set) =>
        make(name, (options, value) => Change(options, mqtt => set(mqtt, value)));

    private static ServerOptions Change(ServerOptions options, Func<MqttOptions, MqttOptions> change) =>
        options with { Gateway = options.Gateway with { Mqtt = change(options.Gateway.Mqtt) } };
}
