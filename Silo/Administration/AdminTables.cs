using System.Net;
using System.Text;
using System.Text.Json;
using Bayou.Silo.Commands;
using Bayou.Storage.Disk;

namespace Bayou.Silo.Administration;

/// <summary>Formats a server's answers as readable text and tables.</summary>
internal static class AdminTables
{
    public static string Cluster(JsonElement cluster)
    {
        if (!cluster.GetProperty("formed").GetBoolean())
        {
            return $"{Text(cluster, "node_id")} does not belong to a cluster yet.\n";
        }

        var table = new TextTable("NODE", "NUMBER", "STATE", "ADDRESS", "METADATA", "LEADERS", "REPLICAS", "LEVEL", "");
        foreach (var silo in cluster.GetProperty("silos").EnumerateArray())
        {
            table.Add(
                Text(silo, "node_id"), Text(silo, "number"), Text(silo, "state"), Text(silo, "address"), MetadataRole(silo),
                Text(silo, "leaders"), Text(silo, "replicas"), Text(silo, "level"), string.Join(", ", Flags(silo, "drained", "leaving")));
        }

        var counts = cluster.GetProperty("groups");
        return $"{table}\n{Text(counts, "total")} groups: {Text(counts, "without_quorum")} without quorum, {Text(counts, "without_leader")} without leader, "
            + $"{Text(counts, "under_replicated")} under-replicated, {Text(counts, "moving")} moving, {Text(counts, "damaged")} damaged\n"
            + Stopped(counts) + Zones(cluster) + Disks(cluster) + Unanswered(cluster) + Troubles(cluster);
    }

    private static string Hints(JsonElement counts)
    {
        (string Count, string State)[] states = [("without_quorum", "no_quorum"), ("under_replicated", "under_replicated"), ("damaged", "damaged")];
        return string.Concat(states.Where(state => counts.GetProperty(state.Count).GetInt32() > 0)
            .Select(static state => $"See \"bayou cluster groups --state {state.State}\" for these groups and their servers\n"));
    }

    /// <summary>A server before 0.5.0 has no such list, so it cannot be said to be well.</summary>
    private static string Troubles(JsonElement cluster)
    {
        if (!cluster.TryGetProperty("troubles", out var troubles))
        {
            return Hints(cluster.GetProperty("groups"));
        }

        var backup = cluster.TryGetProperty("backed_up_at", out var time) ? TextOf(time) : "none";
        return $"\nLast backup of everything: {backup}\n" + (troubles.GetArrayLength() == 0 ? "All well.\n" : "Needs attention:\n")
            + string.Concat(troubles.EnumerateArray().Select(static one => $"- {Place(one)}{Text(one, "problem")}\n  To do: {Text(one, "advice")}\n"));

        static string Place(JsonElement trouble) =>
            trouble.TryGetProperty("servers", out var servers) ? $"on {string.Join(", ", servers.EnumerateArray().Select(TextOf))}: " : "";
    }

    private static string Zones(JsonElement cluster)
    {
        var zones = cluster.GetProperty("silos").EnumerateArray().GroupBy(static silo => Text(silo, "zone"), StringComparer.Ordinal).ToList();
        if (zones.TrueForAll(static zone => zone.Key == "-"))
        {
            return "";
        }

        var risks = cluster.GetProperty("zone_risks").EnumerateArray().ToDictionary(static risk => Text(risk, "zone"), StringComparer.Ordinal);
        var table = new TextTable("ZONE", "NODES", "ITS LOSS WOULD STOP");
        foreach (var zone in zones.OrderBy(static zone => zone.Key, StringComparer.Ordinal))
        {
            var stopped = risks.TryGetValue(zone.Key, out var risk) ? Describe(risk) : zone.Key == "-" ? "not known: these have no zone" : "nothing";
            table.Add(zone.Key, string.Join(' ', zone.Select(static silo => Text(silo, "node_id"))), stopped);
        }

        return $"\n{table}";

        static string Describe(JsonElement risk)
        {
            var names = risk.GetProperty("names").EnumerateArray().Select(TextOf).ToList();
            var more = risk.GetProperty("count").GetInt32() - names.Count;
            return string.Join(", ", risk.GetProperty("has_metadata").GetBoolean() ? names.Prepend("the whole cluster") : names)
                + (more > 0 ? $" and {more} more: \"bayou cluster groups --state in_one_zone\" names all" : "");
        }
    }

    /// <summary>A server without a disk reports endless room, and is left out.</summary>
    private static string Disks(JsonElement cluster)
    {
        var silos = cluster.GetProperty("silos").EnumerateArray()
            .Where(static silo => silo.TryGetProperty("disk", out var disk) && disk.GetProperty("free").GetInt64() < long.MaxValue / 2).ToList();
        var table = new TextTable("DISK OF", "MESSAGES", "JOURNAL", "BALLAST", "OTHER", "FREE");
        foreach (var silo in silos)
        {
            string[] parts = ["messages", "journal", "ballast", "other", "free"];
            table.Add([Text(silo, "node_id"), .. parts.Select(part => silo.GetProperty("disk").GetProperty(part).GetInt64().InMebibytes())]);
        }

        return silos.Count == 0 ? "" : $"\n{table}";
    }

    private static string Stopped(JsonElement counts) => counts.TryGetProperty("stopped", out var stopped) && stopped.GetInt32() > 0
        ? $"{Text(counts, "stopped")} stopped by a fault: \"bayou cluster groups --state stopped\" names them and their servers\n"
        : "";

    public static string Groups(JsonElement page)
    {
        var table = new TextTable("GROUP", "NAME", "LEADER", "TERM", "QUORUM", "REPLICAS", "");
        foreach (var group in page.GetProperty("groups").EnumerateArray())
        {
            table.Add(
                Text(group, "group"),
                NameOf(group),
                Text(group, "leader"),
                Text(group, "term"),
                group.GetProperty("quorum").GetBoolean() ? "yes" : "NO",
                string.Join(' ', group.GetProperty("replicas").EnumerateArray().Select(Replica)),
                string.Join(", ", Flags(group, "under_replicated", "moving", "damaged", "stopped")));
        }

        return $"{table}\n{Text(page, "count")} of {Text(page, "total")} groups. In brackets: what a replica is, and how many entries it "
            + $"lacks\n{Unanswered(page)}";
    }

    /// <summary>Why a request was refused, and what is allowed instead.</summary>
    public static string Refusal(AdminAnswer answer)
    {
        var allowed = answer.Content.TryGetProperty("allowed", out var names)
            ? $"Allowed: {string.Join(", ", names.EnumerateArray().Select(name => OptionOf(TextOf(name), answer.Status)))}\n"
            : "";
        return $"{Text(answer.Content, "error")}\n{allowed}";
    }

    /// <summary>The answer to an action.</summary>
    public static string Action(JsonElement answer) => (answer.GetProperty("dry_run").GetBoolean() ? "Dry run, nothing is changed. " : "") + Effect(answer);

    /// <summary>The effect that an action has, or would have.</summary>
    public static string Effect(JsonElement answer)
    {
        var text = new StringBuilder(Text(answer, "message")).Append('\n');
        foreach (var warning in answer.GetProperty("warnings").EnumerateArray())
        {
            text.Append("Warning: ").Append(TextOf(warning)).Append('\n');
        }

        if (!answer.TryGetProperty("moves", out var replicas) || replicas.GetArrayLength() == 0)
        {
            return text.ToString();
        }

        var moves = new TextTable("GROUP", "NAME", "FROM", "TO");
        foreach (var move in replicas.EnumerateArray())
        {
            moves.Add(Text(move, "group"), NameOf(move), Text(move, "from"), Text(move, "to"));
        }

        return text.Append('\n').Append(moves).ToString();
    }

    /// <summary>
    /// Translates a request property into its command line option. In a "not found" answer the allowed values are names, and stay as they are.
    /// </summary>
    private static string OptionOf(string property, HttpStatusCode status) => status == HttpStatusCode.NotFound ? property : property switch
    {
        "force" or "before" or "keep" or "to" => $"--{property}",
        "client_id" => "--client",
        "queue_group" => "--queue-group",
        _ => property,
    };

    private static string NameOf(JsonElement group) =>
        group.TryGetProperty("stream", out var name) || group.TryGetProperty("channel", out name) ? TextOf(name) : "(metadata)";

    private static string MetadataRole(JsonElement silo) =>
        silo.GetProperty("metadata_leader").GetBoolean() ? "leader" : silo.GetProperty("metadata_voter").GetBoolean() ? "voter" : "learner";

    /// <summary>Formats a replica; the leader is marked with a star.</summary>
    private static string Replica(JsonElement replica)
    {
        var remarks = new List<string>();
        if (Text(replica, "state") is not "ok" and var state)
        {
            remarks.Add(state);
        }

        if (replica.TryGetProperty("lag", out var lag) && lag.GetUInt64() > 0)
        {
            remarks.Add(lag.ToString());
        }

        return Text(replica, "node_id") + (replica.GetProperty("leader").GetBoolean() ? "*" : "") + (remarks.Count > 0 ? $"({string.Join(',', remarks)})" : "");
    }

    /// <summary>An older server lacks the newer flags.</summary>
    private static IEnumerable<string> Flags(JsonElement owner, params IReadOnlyList<string> names) =>
        names.Where(name => owner.TryGetProperty(name, out var flag) && flag.GetBoolean()).Select(name => name.Replace('_', '-'));

    public static string Unanswered(JsonElement page) => page.GetProperty("unanswered").EnumerateArray().ToList() is { Count: > 0 } nodes
        ? $"Not complete: no answer from {string.Join(", ", nodes.Select(TextOf))}\n"
        : "";

    /// <summary>A property as text; a dash where it is missing.</summary>
    public static string Text(JsonElement owner, string name) => owner.TryGetProperty(name, out var value) ? TextOf(value) : "-";

    /// <summary>A value as escaped text, since clients choose the names.</summary>
    public static string TextOf(JsonElement value) => PayloadText.Escape(value.ToString());
}
