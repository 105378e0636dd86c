using System.Text.Json.Nodes;

namespace Bayou.Workloads.Backups;

/// <summary>A whole backup of one stream, as <c>nats stream backup</c> saves it.</summary>
/// <param name="Config">The stream's settings.</param>
/// <param name="State">Its state when the snapshot began.</param>
/// <param name="Archive">All chunks.</param>
/// <param name="BegunAt">When it was asked for.</param>
/// <param name="EndedAt">When its last chunk had come.</param>
public sealed record StreamSnapshot(JsonObject Config, JsonObject State, byte[] Archive, TimeSpan BegunAt, TimeSpan EndedAt)
{
    public string Stream => (string)Config["name"]!;
}
