using System.Text.Json;

namespace Bayou.Silo.Administration;

/// <summary>Conditions on the cluster page that tell when an action has finished.</summary>
internal static class AdminWait
{
    /// <summary>Whether the node leads no group that another node could lead. One that has not answered only seems to lead none.</summary>
    public static bool IsDrained(JsonElement cluster, string node) => Find(cluster, node) is not { } silo
        || (CountMovable(silo) <= 0 && !silo.GetProperty("metadata_leader").GetBoolean()
            && !(cluster.TryGetProperty("unanswered", out var silent) && silent.EnumerateArray().Any(name => name.ValueEquals(node))));

    /// <summary>Whether the node is gone, or its name belongs to another server than the one with the former number, if that is known.</summary>
    public static bool IsRemoved(JsonElement cluster, string node, ulong? former) => NumberOf(cluster, node) is not { } number || number != (former ?? number);

    public static ulong? NumberOf(JsonElement cluster, string node) => Find(cluster, node)?.GetProperty("number").GetUInt64();

    /// <summary>Whether no replica is moving any more.</summary>
    public static bool IsSettled(JsonElement cluster, string node) => cluster.GetProperty("groups").GetProperty("moving").GetInt32() == 0;

    /// <summary>The page of an earlier release allows only an estimate, which is too low while a stream of one replica has no leader.</summary>
    private static int CountMovable(JsonElement silo) => silo.TryGetProperty("movable_leaders", out var movable) ? movable.GetInt32()
        : silo.GetProperty("leaders").GetInt32() - (silo.TryGetProperty("only_replicas", out var only) ? only.GetInt32() : 0);

    private static JsonElement? Find(JsonElement cluster, string node)
    {
        foreach (var silo in cluster.GetProperty("silos").EnumerateArray())
        {
            if (silo.GetProperty("node_id").ValueEquals(node))
            {
                return silo;
            }
        }

        return null;
    }
}
