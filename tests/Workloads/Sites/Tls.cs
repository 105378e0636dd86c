using System.Text.Json.Nodes;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Sites;

/// <summary>The ports that all servers of a world encrypt, and the settings and options for that.</summary>
public sealed class Tls
{
    /// <summary>Seconds for a handshake. The usual two are too few on a busy machine.</summary>
    private const int HandshakeSeconds = 10;

    private static readonly (Port Port, string Block)[] Blocks =
        [(Port.Routes, "cluster"), (Port.Regions, "gateway"), (Port.Leaves, "leafnodes"), (Port.Mqtt, "mqtt"), (Port.WebSocket, "websocket")];

    private readonly List<Port> _ports;
    private readonly bool _verifiesClients;

    private Tls(ICertificates certificates, Random random)
    {
        (Certificates, _verifiesClients) = (certificates, random.Chance(0.5));
        _ports = [.. Blocks.Select(static one => one.Port).Prepend(Port.Clients).Where(_ => random.Chance(0.8))];
    }

    public ICertificates Certificates { get; }

    /// <summary>The options by which a command connects to an encrypted client port.</summary>
    public string[] CommandOptions =>
        ["--tlscacert", Certificates.AuthorityFile, "--tlscert", Certificates.Client.CertificateFile, "--tlskey", Certificates.Client.KeyFile];

    public bool Encrypts(Port port) => _ports.Contains(port);

    public override string ToString() => $"TLS for {string.Join(", ", _ports)}{(_verifiesClients ? ", with certificates of clients" : "")}";

    /// <summary>Null for a world without TLS.</summary>
    internal static Tls? Draw(IStage stage, Random random) =>
        random.Chance(0.5) && stage.Certificates is { } certificates ? new Tls(certificates, random) : null;

    /// <summary>Adds TLS to the ports that a configuration file opens, and to its remotes.</summary>
    internal void AddTo(JsonObject file)
    {
        if (Encrypts(Port.Clients))
        {
            file["tls"] = NewBlock().Merge(new JsonObject { ["verify"] = _verifiesClients });
        }

        foreach (var (port, name) in Blocks)
        {
            if (Encrypts(port) && file[name] is JsonObject block && block.ContainsKey("listen"))
            {
                block["tls"] = NewBlock();
                block.Remove("no_tls");
            }
        }

        if (Encrypts(Port.Leaves) && file["leafnodes"]?["remotes"] is JsonArray remotes)
        {
            remotes.ToList().ForEach(remote => remote!["tls"] = NewBlock());
        }
    }

    private JsonObject NewBlock() => new()
    {
        ["cert_file"] = Certificates.Server.CertificateFile,
        ["key_file"] = Certificates.Server.KeyFile,
        ["ca_file"] = Certificates.AuthorityFile,
        ["timeout"] = HandshakeSeconds,
    };
}
