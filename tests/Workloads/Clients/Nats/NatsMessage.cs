using System.Globalization;
using System.Text;

namespace Bayou.Workloads.Clients.Nats;

/// <summary>A message as a client gets it.</summary>
public sealed record NatsMessage(string Subject, string? ReplyTo, Headers Headers, byte[] Payload)
{
    public const int NoResponders = 503;

    /// <summary>Code in the first line of its headers, such as 404; 0 for an ordinary message.</summary>
    public int Status => Headers.Status;

    public string Text => Encoding.UTF8.GetString(Payload);
}

/// <summary>Headers of a message, in their order.</summary>
public sealed class Headers : List<(string Name, string Value)>
{
    private const string Version = "NATS/1.0";

    public int Status { get; private init; }

    public string Description { get; private init; } = "";

    /// <summary>First value of a header; null without one.</summary>
    public string? this[string name] => Find(header => header.Name == name).Value;

    public static Headers Parse(ReadOnlySpan<byte> block)
    {
        if (block.IsEmpty)
        {
            return [];
        }

        var lines = Encoding.UTF8.GetString(block).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        var status = lines[0][Version.Length..].Trim().Split(' ', 2);
        var headers = new Headers
        {
            Status = status[0].Length == 0 ? 0 : int.Parse(status[0], CultureInfo.InvariantCulture),
            Description = status.ElementAtOrDefault(1) ?? "",
        };
        headers.AddRange(lines.Skip(1).Select(static line => line.Split(':', 2)).Select(static parts => (parts[0], parts[1].Trim())));
        return headers;
    }

    public void Add(string name, string value) => Add((name, value));

    public byte[] Encode() => Encoding.UTF8.GetBytes($"{Version}\r\n{string.Concat(this.Select(static header => $"{header.Name}: {header.Value}\r\n"))}\r\n");

    public override string ToString() => $"{(Status == 0 ? "" : $"{Status} {Description} ")}{string.Join(' ', this)}";
}
