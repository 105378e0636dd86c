using static Bayou.Fuzz.Requests.Values;

namespace Bayou.Fuzz.Requests;

/// <summary>The fields of every request in JSON. <see cref="VocabularyTests"/> fail if the server reads one that is not here.</summary>
internal sealed class Bodies(Values values)
{
    public Shape Stream => field ??= Of(
        ("name", Text(() => values.Stream)), ("description", Text("text")), ("subjects", List(Subject(() => values.Prefix + ".>"))),
        ("retention", Text("limits", "interest", "workqueue")), ("max_consumers", Number), ("max_msgs", Number), ("max_bytes", Size), ("max_age", Duration),
        ("max_msgs_per_subject", Number), ("max_msg_size", Size), ("discard", Text("old", "new")), ("storage", Text("file", "memory")),
        ("num_replicas", Replicas), ("no_ack", Flag), ("duplicate_window", Duration), ("placement", Placement), ("mirror", Origin), ("sources", List(Origin)),
        ("compression", Text("s2", "none")), ("first_seq", Number), ("subject_transform", Transform(() => values.Prefix, () => values.Prefix)),
        ("republish", Republish), ("allow_direct", Flag), ("mirror_direct", Flag), ("discard_new_per_subject", Flag), ("sealed", Flag), ("deny_delete", Flag),
        ("deny_purge", Flag), ("allow_rollup_hdrs", Flag),
        ("consumer_limits", Of(("inactive_threshold", Duration), ("max_ack_pending", Number)).Nested("max_ack_pending")), ("allow_msg_ttl", Flag),
        ("subject_delete_marker_ttl", new(static () => "1000000000", values.ExtremeNanoseconds)), ("allow_msg_counter", Flag), ("allow_atomic", Flag),
        ("allow_msg_schedules", Flag), ("persist_mode", Text("async", "default")), ("allow_batched", Flag), ("metadata", Metadata), ("pedantic", Flag));

    public Shape Consumer => field ??= Of(
        ("durable_name", Text(values.Consumer)), ("name", Text(values.Consumer)), ("description", Text("text")),
        ("deliver_policy", Text("all", "last", "new", "last_per_subject")), ("opt_start_seq", Number), ("opt_start_time", Time),
        ("ack_policy", Text("explicit", "explicit", "all", "none")), ("ack_wait", Duration), ("max_deliver", Number), ("backoff", List(Duration)),
        ("filter_subject", Filter), ("filter_subjects", List(Filter)), ("replay_policy", Text("original", "instant")), ("rate_limit_bps", Size),
        ("sample_freq", new(static () => "\"100%\"", () => Quote(values.ExtremeNumber()))), ("max_waiting", Number), ("max_ack_pending", Number),
        ("idle_heartbeat", Duration), ("flow_control", Flag), ("headers_only", Flag), ("max_batch", Number), ("max_expires", Duration), ("max_bytes", Size),
        ("deliver_subject", Subject(() => "push." + values.Consumer())), ("deliver_group", Text("group")), ("inactive_threshold", Duration),
        ("num_replicas", Replicas), ("mem_storage", Flag), ("direct", Flag), ("sourcing", Flag), ("metadata", Metadata), ("pause_until", Time),
        ("priority_groups", List(Text("group"))), ("priority_policy", Text("overflow", "pinned_client", "prioritized")), ("priority_timeout", Duration));

    public Shape ConsumerCreate => field ??= Of(
        ("stream_name", Text(() => values.Stream)), ("config", Consumer.Nested()), ("action", Text("", "create", "update")), ("pedantic", Flag));

    public Shape Info => field ??= Of(("offset", Number), ("deleted_details", Flag), ("subjects_filter", Filter));

    public Shape Page => field ??= Of(("offset", Number), ("subject", Filter));

    public Shape Purge => field ??= Of(("seq", Number), ("filter", Filter), ("keep", Number));

    public Shape Get => field ??= Of(
        ("seq", Number), ("last_by_subj", Filter), ("next_by_subj", Filter), ("start_time", Time), ("no_hdr", Flag), ("batch", Number), ("max_bytes", Size),
        ("multi_last", List(Filter)), ("next_by_subjects", List(Filter)), ("up_to_seq", Number), ("up_to_time", Time));

    public Shape Erase => field ??= Of(("seq", Number), ("no_erase", Flag));

    public Shape Snapshot => field ??= Of(
        ("deliver_subject", Subject(() => "backup." + values.Stream)), ("no_consumers", Flag), ("chunk_size", Size), ("window_size", Size), ("jsck", Flag));

    public Shape State => field ??= Of(
        ("messages", Number), ("bytes", Size), ("first_seq", Number), ("first_ts", Time), ("last_seq", Number), ("last_ts", Time), ("num_subjects", Number),
        ("subjects", Map(values.Subject, Number)), ("num_deleted", Number), ("deleted", List(Number)), ("consumer_count", Number));

    /// <summary>A consumer's position in a backup.</summary>
    public Shape Position => field ??= Of(
        ("ack_floor", Of(("consumer_seq", Number), ("stream_seq", Number), ("last_active", Time)).Nested("consumer_seq", "stream_seq")),
        ("redelivered", Map(values.Small, Number)));

    public Shape StepDown => field ??= Of(("placement", Placement));

    public Shape Peer => field ??= Of(
        ("peer", Server), ("peer_id", Text("unknown")), ("server", Server), ("tags", List(Text("tag"))), ("cluster", Text("here")), ("force", Flag));

    public Shape Pause => field ??= Of(("pause_until", Time));

    public Shape Unpin => field ??= Of(("group", Text("group")));

    public Shape Reset => field ??= Of(("seq", Number));

    public Shape Nak => field ??= Of(("delay", Duration));

    public Shape Pull => field ??= Of(
        ("batch", Number), ("expires", Duration), ("max_bytes", Size), ("no_wait", Flag), ("idle_heartbeat", new(static () => "100000000", Duration.Extreme)),
        ("group", Text("group")), ("min_pending", Number), ("min_ack_pending", Number), ("id", Text("pin")), ("priority", Number));

    /// <summary>A request for a monitoring page.</summary>
    public Shape Query => field ??= Of(
        ("offset", Number), ("limit", Number), ("cid", Number), ("state", Number), ("sort", Text("subs", "idle", "stop")), ("account", Text("APP", "$G")),
        ("accounts", Flag), ("streams", Flag), ("consumer", Flag), ("config", Flag), ("raft", Flag), ("details", Flag), ("subscriptions", Flag),
        ("test", Filter), ("filter_subject", Filter), ("stream", Text(() => values.Stream)), ("user", Text("app")));

    private Value Flag => new(static () => "true", () => values.Dice.Pick("true", "false"));

    private Value Number => new(values.Small, values.ExtremeNumber);

    private Value Size => new(() => values.Dice.Pick("200", "5000", "2000000"), values.ExtremeNumber);

    private Value Replicas => new(static () => "1", () => values.Dice.Pick("2", "3", "5", values.ExtremeNumber()));

    private Value Duration => new(() => values.Dice.Pick("300000000", "1000000000"), values.ExtremeNanoseconds);

    private Value Time => new(() => Quote(values.NearTime()), () => Quote(values.ExtremeTime()));

    private Value Filter => Subject(values.Filter);

    private Value Server => Text("n0", "n1", "n2");

    private Value Placement => Of(("cluster", Text("here")), ("tags", List(Text("!tag"))), ("preferred", Server)).Nested("cluster");

    private Value Metadata => Map(
        () => values.Dice.Pick("key", "bayou.stan", "bayou.sender", "bayou.capture", "bayou.channel", "bayou.takes_over", "_nats.req.level"),
        Text("on", "durable"));

    private Value Republish => new(
        () => values.Dice.OneIn(3) ? Transform(() => values.Prefix, static () => "out").Usual() : """{"src":">","dest":"out.>"}""",
        () => values.Dice.OneIn(2)
            ? Transform(() => values.Prefix, () => values.Dice.Pick("out", "out", values.OtherStream().ToLowerInvariant())).Extreme()
            : Of(("src", Subject(static () => ">")), ("dest", Subject(static () => "out.>")), ("headers_only", Flag)).Nested("src", "dest").Extreme());

    private Value Origin
    {
        get
        {
            var consumer = Of(("name", Text(values.Consumer)), ("deliver_subject", Subject(static () => "push.copy"))).Nested("name", "deliver_subject");
            var origin = Of(
                ("name", Text(values.OtherStream)), ("opt_start_seq", Number), ("opt_start_time", Time), ("filter_subject", Subject(static () => "*.x")),
                ("subject_transforms", List(Transform(() => values.OtherStream().ToLowerInvariant(), () => values.Prefix))),
                ("external", new(static () => "null", static () => """{"api":"other.API","deliver":"other"}""")), ("consumer", consumer));
            return origin.Nested("name") with { Usual = () => origin.Draw(origin.Usual("name"), values.Dice.Between(0, 1), extremes: 0) };
        }
    }

    private Value Transform(Func<string> from, Func<string> to) => new(
        () => $$"""{"src":"{{from()}}.*","dest":"{{values.Destination(to())}}"}""",
        () => $$"""{"src":{{Quote(values.Dice.OneIn(5) ? values.ExtremeSubject() : from() + ".*")}},"dest":{{Quote(values.ExtremeDestination(to()))}}}""");

    private Shape Of(params (string, Value)[] fields) => new(values, fields);

    private Value Text(params string[] usual) => Text(() => values.Dice.Pick(usual));

    private Value Text(Func<string> usual) => new(() => Quote(usual()), () => Quote(values.ExtremeText()));

    private Value Subject(Func<string> usual) => new(() => Quote(usual()), () => Quote(values.ExtremeSubject()));

    private Value List(Value item) => new(() => $"[{item.Usual()}]", () => values.Dice.Between(0, 8) switch
    {
        0 => $"[{item.Usual()},null]",
        1 => $"[{item.Usual()}{Repeat("," + item.Usual(), values.Dice.Pick(1, 255, 256, 3000))}]",
        < 5 => $"[{item.Usual()},{item.Extreme()}]",
        < 8 => $"[{item.Extreme()}]",
        _ => Numbered(item.Usual(), values.Dice.Pick(300, 10_000, int.MaxValue)),
    });

    /// <summary>A list that fits into a request. Its subjects differ in a token, since equal ones are refused at once.</summary>
    private static string Numbered(string item, int count)
    {
        var parts = item.Split('.', 2);
        var numbers = Enumerable.Range(0, Math.Min(count, 1_000_000 / (item.Length + 8)));
        return $"[{string.Join(',', numbers.Select(number => string.Join($".{number}.", parts)))}]";
    }

    private Value Map(Func<string> key, Value item) => new(
        () => $"{{{Quote(key())}:{item.Usual()}}}",
        () => $"{{{Quote(values.Dice.OneIn(3) ? values.ExtremeText() : key())}:{(values.Dice.OneIn(4) ? values.ExtremeJson() : item.Extreme())}}}");
}
