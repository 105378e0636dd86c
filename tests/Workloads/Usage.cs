using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads;

/// <summary>
/// The parts of the server's surface that a world has used, each as a kind and a name: <c>header Nats-TTL</c>. A batch holds them against all that the server
/// has, so that no feature stays outside the simulation unnoticed.
/// </summary>
public sealed partial class Usage
{
    public HashSet<string> Used { get; } = [];

    public void NotePacket(string protocol, string kind) => Used.Add($"packet {protocol} {kind}");

    /// <summary>Notes the headers of a message that a client sends or gets.</summary>
    public void NoteHeaders(Headers? headers) => headers?.ForEach(header => Used.Add($"header {header.Name}"));

    public void NotePublish(string subject, ReadOnlySpan<byte> payload)
    {
        if (subject.StartsWith("_STAN.", StringComparison.Ordinal) || subject.StartsWith("$SYS.REQ.", StringComparison.Ordinal))
        {
            Used.Add($"subject {subject}");
        }
        else if (subject.StartsWith("$JS.", StringComparison.Ordinal) && subject.Split(".API.", 2) is [_, var request])
        {
            Used.Add($"subject $JS.API.{request}");
            Used.UnionWith(MetadataKey().Matches(Encoding.UTF8.GetString(payload)).Select(static key => $"metadata {key.Value}"));
        }
    }

    /// <summary>Notes the path of each key in a configuration file. Tabs separate its parts, which may have dots.</summary>
    public void NoteSettings(JsonNode? settings, string path = "")
    {
        switch (settings)
        {
            case JsonObject block:
                foreach (var (key, value) in block)
                {
                    Used.Add($"key {path}{key}");
                    NoteSettings(value, $"{path}{key}\t");
                }

                break;
            case JsonArray list:
                list.ToList().ForEach(item => NoteSettings(item, path));
                break;
        }
    }

    [GeneratedRegex(@"(?<="")bayou\.\w+(?="":)", RegexOptions.None, 10_000)]
    private static partial Regex MetadataKey();
}
