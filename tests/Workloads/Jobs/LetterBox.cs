using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>The stream for letters, with its limits and what the operator has done to it.</summary>
internal sealed class LetterBox
{
    public const string ConsumerHeader = "Nats-Dead-Letter-Consumer";
    public const string ResentHeader = "Nats-Dead-Letter-Resent";

    /// <summary>More than the subject and the headers of a letter take, with the longest reason of a worker.</summary>
    private const int Overhead = 1200;

    private readonly Site _site;

    public LetterBox(Random random, Site site, string name, bool isMissing)
    {
        (_site, Name, IsMissing) = (site, name, isMissing);
        WasLimited = !random.Chance(0.5);
        Config = WasLimited ? DrawLimited(random) : Unlimited();
        if (random.Chance(0.1))
        {
            (Config, DropsOldLetters) = (Unlimited().Merge(new JsonObject { ["max_msgs"] = random.Size(3, 30) }), true);
        }
    }

    public string Name { get; }

    /// <summary>Its first settings.</summary>
    public JsonObject Config { get; }

    /// <summary>Whether only a policy names it, and the account has never had it.</summary>
    public bool IsMissing { get; }

    public bool DropsOldLetters { get; }

    /// <summary>Whether a request to delete it got no clear answer, and may yet be carried out, or has been after its restore.</summary>
    public bool IsInDoubt { get; set; }

    /// <summary>Whether it has, or once had, a limit by which it refuses letters.</summary>
    public bool WasLimited { get; set; }

    /// <summary>The times from a deletion to the end of its restore.</summary>
    public List<(TimeSpan From, TimeSpan Until)> Absences { get; } = [];

    /// <summary>Whether a stream with this info may refuse the letter of a job.</summary>
    public static bool MayRefuse(WatchedStream box, Job job)
    {
        if (box.Info["config"] is not { } config)
        {
            return true;
        }

        var (state, size) = (box.Info["state"]!, job.Message.Payload.Length + Overhead);
        return (string?)config["retention"] == "interest" || Exceeds("max_msg_size", size) || Exceeds("max_bytes", size) || ((string?)config["discard"] == "new"
            && (Exceeds("max_msgs", (long)state["messages"]! + 1) || Exceeds("max_bytes", (long)state["bytes"]! + size)
                || Exceeds("max_msgs_per_subject", box.Messages.Count(letter => letter.Subject == job.Message.Subject) + 1)));

        bool Exceeds(string limit, long value) => (long?)config[limit] is > 0 and var most && value > most;
    }

    public JsonObject Unlimited() => new()
    {
        ["name"] = Name,
        ["subjects"] = new JsonArray("letters"),
        ["num_replicas"] = _site.Replicas,
        ["placement"] = _site.Placement,
        ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
    };

    /// <summary>Settings by which it refuses some letters, or soon all.</summary>
    public JsonObject DrawLimited(Random random) => Unlimited().Merge(random.Next(4) switch
    {
        0 => new JsonObject { ["discard"] = "new", ["max_msgs"] = random.Size(1, 20) },
        1 => new JsonObject { ["discard"] = "new", ["max_bytes"] = random.Size(4000, 60_000) },
        2 => new JsonObject { ["discard"] = "new", ["max_msgs_per_subject"] = random.Next(1, 3), ["discard_new_per_subject"] = true },
        _ => new JsonObject { ["max_msg_size"] = random.Size(400, 4000) },
    });
}
