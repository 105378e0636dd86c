using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>The <c>bayou.</c> keys of the consumers of the jobs, and the operator's policies that fill them in.</summary>
internal sealed class ConsumerPolicies
{
    public const string OrderBy = "order_by";
    public const string MaxHeld = "max_held";
    public const string DeadLetters = "dead_letters";
    public const string OnDeadLetter = "on_dead_letter";

    /// <summary>Jobs are no JSON, so by the last one all share a key.</summary>
    public static readonly string[] Orders = ["tokens:3", "tokens:3", "subject", "tokens:2,3", $"header:{JobQueue.KeyHeader}", "tokens:2", "json:id"];

    private readonly JsonObject _policies = [];

    /// <summary>Draws policies for a site. None is for all consumers, which would reach those of other workloads.</summary>
    public ConsumerPolicies(Random random, Site site)
    {
        // Backups go through the streams by name.
        BoxName = random.Pick("FAILED_JOBS", "FAILED_JOBS", "LETTERS");
        foreach (var pattern in PatternsOf(Crew.FirstName).Where(_ => random.Chance(0.2)))
        {
            _policies[pattern] = DrawKeys(random, hasLetters: random.Chance(0.9));
        }

        if (_policies.Count > 0)
        {
            site.Settings.Block("bayou").Block("consumers").Merge(_policies);
        }
    }

    /// <summary>The stream that all keys name for letters.</summary>
    public string BoxName { get; }

    /// <summary>Draws keys that go together, without their prefix.</summary>
    public JsonObject DrawKeys(Random random, bool hasLetters)
    {
        var (keys, isOrdered) = (new JsonObject(), random.Chance(0.6));
        Put(isOrdered, OrderBy, random.Pick(Orders));
        Put(isOrdered && random.Chance(0.4), MaxHeld, random.Size(1, 40));
        Put(hasLetters, DeadLetters, BoxName);
        Put(isOrdered && hasLetters && random.Chance(0.7), OnDeadLetter, random.Pick("wait", "wait", "continue"));
        return keys;

        void Put(bool isWanted, string key, JsonNode value)
        {
            if (isWanted)
            {
                keys[key] = value;
            }
        }
    }

    /// <summary>The narrowest policy of a consumer; null for none.</summary>
    public JsonObject? Of(string consumer) =>
        PatternsOf(consumer).Select(pattern => _policies[pattern]?.AsObject()).FirstOrDefault(static one => one is not null);

    public override string ToString() => _policies.ToJsonString();

    private static string[] PatternsOf(string consumer) => [$"{JobQueue.Name}.{consumer}", $"{JobQueue.Name}.*", $"*.{consumer}"];
}
