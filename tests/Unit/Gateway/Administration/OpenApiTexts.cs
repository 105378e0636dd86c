namespace Bayou.Unit.Gateway.Administration;

/// <summary>The parts of <c>openapi.json</c> that no type shows: what an endpoint is for, and the parameters that it reads from the query.</summary>
internal static class OpenApiTexts
{
    public const string Introduction = "On the monitoring port of every server; any server of a cluster will do. New properties may come, those that are here "
        + "stay. Actions that publish nothing may be repeated: what is done already is left as it is.";

    private static readonly QueryParameter Offset = new("offset", "Left out at the beginning.", Type: typeof(long));
    private static readonly QueryParameter Limit = new("limit", "Shown at most; 1024 if missing.", Type: typeof(long));
    private static readonly QueryParameter FewLimit = new("limit", "Shown at most; 20 if missing.", Type: typeof(long), Maximum: 100);
    private static readonly QueryParameter Order = new("order", Values: "asc desc");
    private static readonly QueryParameter Search = new("search", "A part of a name in any case, or a pattern with * and >.");
    private static readonly QueryParameter Protocol = new("protocol", "With stan, the channels and subscriptions of NATS Streaming.", "jetstream stan");
    private static readonly QueryParameter Only = new("only", "Leaves out streams, or channels without subscriptions.", "stan subscribed");
    private static readonly QueryParameter Saved = new("channel", "As the list names it.", IsRequired: true);
    private static readonly QueryParameter Group = new("group", "As the list names it.", Type: typeof(long), IsRequired: true);
    private static readonly QueryParameter Account = new("account", "Only what belongs to this account.");

    public static IReadOnlyDictionary<int, (string Name, string Text)> Errors { get; } = new Dictionary<int, (string, string)>
    {
        [400] = ("Invalid", "The request makes no sense."),
        [401] = ("Unauthorized", "The credentials are missing or wrong."),
        [403] = ("Forbidden", "The caller's address or origin is not admitted."),
        [404] = ("NotFound", "There is no such thing."),
        [409] = ("Conflict", "Not possible as things stand; nothing was changed."),
        [415] = ("NotJson", "The body is not JSON."),
        [503] = ("Unavailable", "No server answered in time; what is done is left as it is when asked again."),
    };

    public static IReadOnlyDictionary<string, EndpointText> Endpoints { get; } = new Dictionary<string, EndpointText>(StringComparer.Ordinal)
    {
        ["/bayou/cluster"] = new("The servers of the cluster", new QueryParameter("disk", "Measure the files of each server.", Type: typeof(bool))),
        ["/bayou/groups"] = new(
            "The groups and their replicas",
            new("state", Values: "damaged in_one_zone moving no_leader no_quorum stopped under_replicated"),
            new("channel", "Only the group of this channel."),
            Offset,
            Limit),
        ["/bayou/cluster/transfer"] = new("Have another node lead a group"),
        ["/bayou/cluster/drain"] = new("Have a node lead nothing until it is added again"),
        ["/bayou/cluster/add"] = new("Have a node take part in full"),
        ["/bayou/keys"] = new("Read all messages, and count them by their encryption keys"),
        ["/bayou/backup/list"] = new("What a generation of backups is to save", new QueryParameter("channel", "A channel, a stream, or a pattern.")),
        ["/bayou/backup/state"] = new("The state of one channel, for a generation of backups", Saved, Group),
        ["/bayou/backup/messages"] = new(
            "Some messages as they are stored, for a generation of backups", Saved, Group, new("first", Type: typeof(long)), new("last", Type: typeof(long))),
        ["/bayou/backup/saved"] = new("Note that a backup of everything is saved"),
        ["/bayou/restore"] = new("Restore the next bytes of the backup of one stream"),
        ["/bayou/cluster/balance"] = new("Spread replicas over the zones and evenly over the nodes"),
        ["/bayou/cluster/remove"] = new("Move everything that a node has to others, then take it out"),
        ["/bayou/channels"] = new("The channels", new("channel", "A channel, or a pattern with * and >."), Account, Only, Offset, Limit),
        ["/bayou/subscriptions"] = new(
            "The subscriptions, queue groups and durables",
            new("channel", "A channel, or a pattern with * and >."),
            new("state", "Only those of this state.", Values: "active offline stalled"),
            new("client", "Only those that this client receives from, or did last."),
            new("durable", "Only durables.", Type: typeof(bool)),
            Account,
            Only,
            Offset,
            Limit),
        ["/bayou/channels/create"] = new("Create a channel"),
        ["/bayou/channels/publish"] = new("Publish a message to a channel that is there"),
        ["/bayou/channels/purge"] = new("Remove messages of a channel"),
        ["/bayou/channels/delete"] = new("Delete a channel"),
        ["/bayou/channels/delete_message"] = new("Delete one message of a channel"),
        ["/bayou/channels/delete_durable"] = new("Delete a durable"),
        ["/bayou/channels/move_durable"] = new("Have a durable go on with another message"),
        ["/bayou/messages"] = new(
            "Messages that a stream or channel holds",
            new("channel"),
            new("stream", "Instead of a channel."),
            new("from", "The first ones from this sequence on.", Type: typeof(long)),
            new("before", "The last ones below this sequence.", Type: typeof(long)),
            new("since", "The first ones that were stored at this time or later.", Type: typeof(DateTimeOffset)),
            new("until", "The last ones that were stored before this time.", Type: typeof(DateTimeOffset)),
            new("subject", "Only those of a subject or pattern."),
            new("text", "Only those whose payload or headers contain this, in any case."),
            FewLimit)
        { Remark = "Without from, before and since the newest ones." },
        ["/bayou/messages/payload"] = new(
            "The whole content of a message",
            new("channel"),
            new("stream", "Instead of a channel."),
            new("sequence", Type: typeof(long), IsRequired: true)),
        ["/bayou/buckets"] = new("The key-value buckets", Offset, Limit),
        ["/bayou/buckets/keys"] = new(
            "Keys of a bucket with their newest values",
            new("bucket", IsRequired: true),
            new("key", "A key, or a pattern with * and >; all keys if missing."),
            new("after", "Only keys behind this one: next of the page before."),
            FewLimit)
        { Remark = "In the order of the keys." },
        ["/bayou/buckets/revisions"] = new(
            "All revisions that a bucket has of a key",
            new("bucket", IsRequired: true),
            new("key", IsRequired: true))
        { Remark = "The oldest first." },
        ["/bayou/buckets/put"] = new("Create a key, or change its value"),
        ["/bayou/buckets/delete_key"] = new("Delete a key"),
        ["/bayou/object_stores"] = new("The object stores", Offset, Limit),
        ["/bayou/object_stores/objects"] = new(
            "Objects of a store",
            new("store", IsRequired: true),
            new("after", "Where this page begins: next of the page before."),
            FewLimit),
        ["/bayou/object_stores/content"] = new(
            "The content of an object",
            new("store", IsRequired: true),
            new("name", IsRequired: true))
        { Remark = "The answer is cut off if the content is not as it was stored." },
        ["/bayou/summary"] = new("Totals of all streams and channels", Account),
        ["/bayou/streams"] = new(
            "The streams",
            Account,
            Protocol,
            Search,
            new("sort", Values: "name subjects messages bytes rate replicas leader consumers stalled max_lag pending"),
            Order,
            Offset,
            Limit),
        ["/bayou/regions"] = new("The other clusters of a super-cluster, and this server's lines to them"),
        ["/bayou/homes"] = new(
            "The streams of a super-cluster, each with its cluster", Account, Search, new("sort", Values: "name home state"), Order, Offset, Limit),
        ["/bayou/stream"] = new("A stream with its history", new QueryParameter("stream", "ACCOUNT/NAME in an account.", IsRequired: true))
        {
            MayRefuse = true,
        },
        ["/bayou/streams/create"] = new("Create a stream"),
        ["/bayou/streams/update"] = new("Change settings of a stream"),
        ["/bayou/streams/purge"] = new("Remove messages of a stream"),
        ["/bayou/streams/delete"] = new("Delete a stream with its messages and consumers"),
        ["/bayou/consumers"] = new(
            "The consumers",
            Account,
            Protocol,
            new("stream", "Only those of this stream."),
            Search,
            new("sort", Values: "stream name filters members state last_sent lag pending"),
            Order,
            Offset,
            Limit),
        ["/bayou/consumer"] = new(
            "A consumer, why it is late, and its clients",
            new("stream", "ACCOUNT/NAME in an account.", IsRequired: true),
            new("consumer", IsRequired: true))
        { MayRefuse = true },
        ["/bayou/dead_letters"] = new(
            "The dead letters of a consumer",
            new("stream", "ACCOUNT/NAME in an account.", IsRequired: true),
            new("consumer", IsRequired: true),
            new("from", "The first ones from this sequence on.", Type: typeof(long)),
            FewLimit)
        { MayRefuse = true },
        ["/bayou/dead_letters/resend"] = new("Send dead letters again to their consumer, and delete them"),
        ["/bayou/dead_letters/drop"] = new("Delete dead letters, and let their keys go on"),
        ["/bayou/consumers/create"] = new("Create a durable consumer"),
        ["/bayou/consumers/update"] = new("Change settings of a consumer"),
        ["/bayou/consumers/pause"] = new("Pause a consumer, or end its pause"),
        ["/bayou/consumers/delete"] = new("Delete a consumer with its position"),
        ["/bayou/messages/resend"] = new("Publish messages again, each time it is asked; dead letters go to where they came from"),
        ["/bayou/clients"] = new(
            "The clients of all servers and gateways",
            Account,
            Search,
            new("sort", Values: "name user account lang server address uptime_seconds pending_bytes subscriptions in_msgs out_msgs"),
            Order,
            Offset,
            Limit),
        ["/bayou/clients/close"] = new("Close a connection, or end a session"),
        ["/bayou/mirror"] = new("The channels and streams that are copied from another server"),
        ["/bayou/backup"] = new(
            "Messages and durables, for bayou restore",
            new QueryParameter("channel", "A channel, or a pattern such as orders.>; all channels if missing."))
        {
            Remark = "The file is whole if the answer is. Its last bytes are those of the part that ends it.",
        },
        ["/bayou/mirror/finish"] = new("Have clients publish here from now on, and take over the durables and consumers of the other server"),
    };
}

internal sealed record EndpointText(string Summary, params QueryParameter[] Parameters)
{
    public string Remark { get; init; } = "";

    /// <summary>Whether the page asks JetStream, and passes on its refusals.</summary>
    public bool MayRefuse { get; init; }
}

/// <summary>A parameter of a page: a text unless it has a type. Its allowed values are separated by blanks, and one with a maximum begins at 1.</summary>
internal sealed record QueryParameter(string Name, string? Text = null, string? Values = null, Type? Type = null, bool IsRequired = false, int? Maximum = null);
