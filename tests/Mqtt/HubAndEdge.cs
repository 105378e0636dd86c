using Bayou.TestKit;

namespace Bayou.MqttTests;

/// <summary>A hub with JetStream, which serves no MQTT itself.</summary>
internal sealed class Hub(int leafPort) : RunningServer
{
    public string More { get; init; } = "";

    public string MoreJetStream { get; init; } = "";

    /// <summary>Whether it connects to an <see cref="Edge"/> that <see cref="Edge.IsDialed"/>.</summary>
    public bool Dials { get; init; }

    protected override string Configuration => $"jetstream {{ domain: hub\n{MoreJetStream} }}\nleafnodes {{ {Leaves} }}\n{More}";

    private string Leaves => Dials ? $"remotes: [ {{ url: \"nats://127.0.0.1:{leafPort}\", hub: true }} ]" : ListenAt(leafPort);

    public static string ListenAt(int port) => $"listen: \"127.0.0.1:{port}\", authorization {{ timeout: 60 }}";
}

/// <summary>A leaf without JetStream, which keeps its sessions at a <see cref="Hub"/>.</summary>
internal sealed class Edge(int leafPort) : RunningServer
{
    public int Port { get; } = FreePort.Find();

    public string Name { get; init; } = "shop.1";

    public string More { get; init; } = "";

    /// <summary>The accounts that it joins to the hub, where each has a user with its name as name and password; none for the global one.</summary>
    public string[] Accounts { get; init; } = [];

    public bool IsDialed { get; init; }

    public string MoreLeaves { get; init; } = "";

    public string MoreMqtt { get; init; } = "";

    protected override string Configuration => $$"""
        server_name: "{{Name}}"
        {{More}}
        mqtt { listen: "127.0.0.1:{{Port}}", js_domain: hub
        {{MoreMqtt}} }
        leafnodes { {{(IsDialed ? Hub.ListenAt(leafPort) : $"remotes: [ {Remotes} ]")}}
        {{MoreLeaves}} }
        """;

    private string Remotes => Accounts is [] ? $"{{ url: \"nats://127.0.0.1:{leafPort}\" }}"
        : string.Join(", ", Accounts.Select(name => $"{{ url: \"nats://{name}:{name}@127.0.0.1:{leafPort}\", account: {name} }}"));

    /// <summary>Connects as soon as the hub is reached.</summary>
    public async Task<Wire> ConnectAsync(Hello hello)
    {
        await GetAsync();
        Wire? wire = null;
        await Eventually.HoldsAsync(async () =>
        {
            wire?.Dispose();
            return (wire = await Wire.ConnectAsync(Port, hello, code: null)).ConnAck[1] == 0;
        });
        return wire!;
    }
}
