using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>The contents of a CONNECT.</summary>
public sealed record MqttHello(string ClientId, Login Login, bool IsVersion5)
{
    public const uint Forever = uint.MaxValue;

    /// <summary>Seconds that the session outlives the connection; in version 3.1.1 either none or <see cref="Forever"/>. 0 asks for a clean start.</summary>
    public uint SessionExpiry { get; init; }

    /// <summary>In seconds; 0 for none.</summary>
    public int KeepAlive { get; init; } = 10;

    public int ReceiveMaximum { get; init; } = ushort.MaxValue;

    /// <summary>Topic aliases that the client takes, and uses itself.</summary>
    public int Aliases { get; init; }

    public MqttMessage? Will { get; init; }

    public override string ToString() => $"version {(IsVersion5 ? "5" : "3.1.1")}, "
        + $"{SessionExpiry switch { 0 => "clean", Forever => "lasting", _ => $"lasting {SessionExpiry} s" }}, keep alive {KeepAlive}";

    internal PacketBuilder Encode()
    {
        var flags = (SessionExpiry == 0 ? 2 : 0) | (Will is null ? 0 : 4 | (Will.Qos << 3) | (Will.IsRetained ? 32 : 0)) | (Login.User is null ? 0 : 192);
        MqttProperty[] properties =
            [new(PropertyKind.SessionExpiry, SessionExpiry), new(PropertyKind.ReceiveMaximum, ReceiveMaximum), new(PropertyKind.TopicAliasMaximum, Aliases)];
        var body = new PacketBuilder().Text("MQTT").Number(IsVersion5 ? 5 : 4, 1).Number(flags, 1).Number(KeepAlive, 2)
            .Properties(IsVersion5 ? properties : null).Text(ClientId);
        if (Will is not null)
        {
            body.Properties(IsVersion5 ? Will.Properties : null).Text(Will.Topic).Binary(Will.Payload);
        }

        return Login.User is null ? body : body.Text(Login.User).Text(Login.Password!);
    }
}
