using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Claims;

/// <summary>The permissions of a user, of a signing key, or the default ones of an account.</summary>
internal sealed record Grants(string[] PublishAllowed, string[] PublishDenied, string[] SubscribeAllowed, string[] SubscribeDenied)
{
    public static readonly Grants None = new([], [], [], []);

    public bool AreEmpty => PublishAllowed.Length + PublishDenied.Length + SubscribeAllowed.Length + SubscribeDenied.Length == 0;

    public static Grants Draw(Random random)
    {
        return new Grants(
            Some(0.3, 0.7, "chat", Sharing.Stream, Sharing.Service, "to.*"),
            Some(0.4, 0.3, "chat", Sharing.Stream, "to.a", "to.b", "to.*"),
            Some(0.3, 0.7, "chat", Sharing.Stream, Sharing.Service, "from.*"),
            Some(0.4, 0.3, "chat", Sharing.Service, "from.a", "from.b", "from.*"));

        string[] Some(double ofLists, double ofSubjects, params string[] subjects) =>
            random.Chance(ofLists) ? Array.FindAll(subjects, _ => random.Chance(ofSubjects)) : [];
    }

    public bool LetPublish(string subject) => Let(PublishAllowed, PublishDenied, subject);

    /// <summary>Whether a subscription may be made, and gets a message. A wide one is allowed, and then lacks the subjects that are denied.</summary>
    public bool LetReceive(string filter, string subject) =>
        SubjectFilter.Covers(filter, subject) && Let(SubscribeAllowed, SubscribeDenied, filter) && Let([], SubscribeDenied, subject);

    public JsonObject ToJson() => new()
    {
        ["pub"] = new JsonObject { ["allow"] = PublishAllowed.ToJson(), ["deny"] = PublishDenied.ToJson() },
        ["sub"] = new JsonObject { ["allow"] = SubscribeAllowed.ToJson(), ["deny"] = SubscribeDenied.ToJson() },
    };

    /// <summary>With the limits that a user needs: one that is left out allows nothing.</summary>
    public JsonObject ToUserJson() => ToJson().Merge(new JsonObject { ["subs"] = -1, ["data"] = -1, ["payload"] = -1 });

    public override string ToString() => AreEmpty
        ? "everything"
        : $"pub [{string.Join(' ', PublishAllowed)}] but [{string.Join(' ', PublishDenied)}], "
            + $"sub [{string.Join(' ', SubscribeAllowed)}] but [{string.Join(' ', SubscribeDenied)}]";

    private static bool Let(string[] allowed, string[] denied, string subject) =>
        (allowed.Length == 0 || Array.Exists(allowed, one => SubjectFilter.Covers(one, subject)))
        && !Array.Exists(denied, one => SubjectFilter.Covers(one, subject));
}
