namespace Bayou.Fuzz.Answers;

/// <summary>Fields of configurations with usual, odd and wrong values, as JSON with single quotes. Streams <c>O</c> and <c>B</c> exist.</summary>
internal static class OddSettings
{
    private const string Hour = "3600000000000";

    private static readonly string[] Transforms =
    [
        "{}", "null", "{'src':'s.*','dest':'t.$1'}", "{'src':'s.*','dest':'t.{{wildcard(2)}}'}", "{'dest':'t.>'}", "{'src':'>','dest':'>'}", "{'src':'o.a'}",
        "{'src':'a..b','dest':'t'}", "{'src':'a b'}", "{'src':'s.*','dest':'t..u'}", "{'src':'s.>','dest':'t.>.u'}", "{'src':'s.*','dest':'t u'}",
        "{'src':'s.*','dest':'t.*'}", "{'src':'s.>','dest':'t'}", "{'src':'s.>','dest':'t.{{what(1)}}'}", "{'src':'s.*','dest':'{{partition(3, 1)}}'}",
        "{'src':'s.*','dest':'{{split(1)}}'}", "{'src':'s.>','dest':'$1.>'}", "{'src':'s.a','dest':'$1'}", "{'src':'s.*','dest':'{{left(1,2)}}'}",
        "{'src':'s.*','dest':'{{random(4)}}'}", "{'src':'s.*','dest':'{{wildcard(x)}}'}", "{'src':'s.*','dest':'s.x'}", "{'src':'s.*','dest':'t.$0'}",
    ];

    private static readonly string[] Origins =
    [
        "{'name':'O'}", "{'name':'O'}", "{'name':'B'}", "{'name':'S'}", "{'name':'GONE'}", "{}", "null", "{'name':'a.b'}", "{'name':'a/b'}",
        "{'name':'O','filter_subject':'o.a'}", "{'name':'O','filter_subject':'o..a'}", "{'name':'O','opt_start_seq':5}",
        "{'name':'O','opt_start_time':'2020-01-02T03:04:05Z'}", "{'name':'O','filter_subject':'o.a','subject_transforms':[{'src':'o.b'}]}",
        "{'name':'O','subject_transforms':[{'src':'o.*'},{'src':'*.a'}]}", "{'name':'O','subject_transforms':[{'src':'o.a'},{'src':'o.>'}]}",
        "{'name':'O','consumer':{'name':'C','deliver_subject':'d'}}", "{'name':'O','consumer':{'name':'C'}}",
        "{'name':'O','consumer':{'name':'C','deliver_subject':'d'},'opt_start_seq':1}", "{'name':'O','external':{'api':'far.API'}}",
        "{'name':'O','consumer':{'name':'C','deliver_subject':'d'},'subject_transforms':[{'dest':'t.>'}]}",
        .. Transforms.Select(static transform => $"{{'name':'O','subject_transforms':[{transform}]}}"),
    ];

    public static IReadOnlyList<string[]> OfStreams { get; } =
    [
        Field("name", "''", "'T'", "'a.b'", "'a/b'", $"'{new string('n', 256)}'", "5"),
        Field("description", "'text'", "''", $"'{new string('d', 4097)}'"),
        Field(
            "subjects", "[]", "null", "['s.>']", "['s.a','s.b']", "['s.a','s.a']", "['s.*','*.a']", "['s.*','s.a','a..b']", "['']", "['a b']", "['>']",
            "['*.>']", "['*.x']", "['*']", "['$JS.x']", "['$JS.EVENT.x']", "['$JSC.x']", "['$NRG.x']", "['$SYS.x']", "['$SYS.ACCOUNT.x']", "['o.a']", "'s'"),
        Field("retention", "'limits'", "'interest'", "'workqueue'", "'interest'", "'workqueue'", "'forever'", "'Limits'", "1", "null"),
        Field("discard", "'old'", "'new'", "'new'", "'NEW'", "''"),
        Field("storage", "'file'", "'memory'", "'memory'", "'tape'"),
        Field("compression", "'none'", "'s2'", "'zip'"),
        Field("persist_mode", "''", "'default'", "'async'", "'async'", "'later'"),
        .. Fields("max_consumers max_msgs max_bytes max_msgs_per_subject max_msg_size", "0", "-1", "-2", "1", "100", "100000", "1.5", "'1'", "null"),
        .. Fields("max_age duplicate_window subject_delete_marker_ttl", "0", "-1000", "1000000", "100000000", "1000000000", Hour, "'1h'"),
        Field("num_replicas", "0", "-1", "3", "6"),
        Field("first_seq", "0", "1", "1000", "-1"),
        .. Fields("no_ack allow_direct mirror_direct discard_new_per_subject sealed deny_delete deny_purge allow_rollup_hdrs allow_msg_ttl", "true"),
        .. Fields("allow_msg_counter allow_atomic allow_msg_schedules allow_batched pedantic pedantic pedantic", "true"),
        ["'discard':'new','discard_new_per_subject':true,'max_msgs_per_subject':1", "'unknown':1", "'unknown':null", "'sealed':'yes'"],
        Field("placement", "{}", "{'cluster':'east'}", "{'tags':['ssd']}", "{'preferred':'n1'}"),
        Field("consumer_limits", "{}", "{'max_ack_pending':10}", "{'max_ack_pending':-1}", $"{{'inactive_threshold':{Hour}}}", "{'inactive_threshold':-1000}"),
        Field("metadata", "{}", "{'a':'b'}", "{'_nats.ver':'1','_nats.x':'y'}", "{'a':1}", $"{{'a':'{new string('m', 131_072)}'}}"),
        .. Fields("subject_transform republish subject_transform republish", Transforms),
        ["'subjects':['s.>'],'subject_transform':{'src':'s.>','dest':'t.>'},'republish':{'src':'>','dest':'>'}"],
        .. Enumerable.Repeat<string[]>([.. Origins.Select(static origin => $"'subjects':null,'mirror':{origin}")], 4),
        .. Fields("sources sources", [.. Origins.Select(static origin => $"[{origin}]")]),
        .. Fields("sources sources", [.. Origins.SelectMany(static _ => Origins, static (one, other) => $"[{one},{other}]")]),
    ];

    public static IReadOnlyList<string[]> OfConsumers { get; } =
    [
        .. Fields("durable_name name", "null", "'C'", "'D'", "'a.b'", "'a/b'"),
        Field("description", "'text'", $"'{new string('d', 4097)}'"),
        Field("deliver_policy", "'all'", "'last'", "'new'", "'by_start_sequence'", "'by_start_time'", "'last_per_subject'", "'undefined'", "'first'"),
        [
            "'opt_start_seq':2", "'deliver_policy':'by_start_sequence','opt_start_seq':1", "'opt_start_time':'2020-01-02T03:04:05Z'", "'opt_start_time':'now'",
            "'deliver_policy':'by_start_time','opt_start_time':'2020-01-02T03:04:05.123456789Z'",
            "'deliver_policy':'by_start_time','opt_start_time':'2020-01-02T03:04:05+02:00'",
        ],
        .. Fields("ack_policy ack_policy", "'none'", "'all'", "'flow_control'", "'flow_control','deliver_subject':'d'", "'some'"),
        Field("replay_policy", "'instant'", "'original'", "'fast'"),
        .. Fields("ack_wait idle_heartbeat max_expires priority_timeout", "0", "-1000", "1000", "1000000000", Hour),
        Field("inactive_threshold", "0", "-1000", Hour, Hour + "0"),
        .. Fields("max_deliver max_waiting max_ack_pending max_batch max_bytes", "0", "-1", "-2", "1", "2", "5000", "'1'"),
        Field("backoff", "[]", "[1000000000]", "[30000000000,1000,1000]", "[-1000]", "[0]"),
        Field("filter_subject", "'s.a'", "'s.*'", "'>'", "'other'", "'a..b'", "'a b'"),
        Field("filter_subjects", "[]", "['s.a']", "['s.a','s.b']", "['s.*','*.a']", "['s.a','s.*','a..b']", "['s.a','s.a']", "['s.a','']", "['a..b']"),
        .. Fields("deliver_subject deliver_subject deliver_subject", "'d'", "'d'", "'d'", "'e'", "'d.*'", "'d..e'", "'s.a'", "null"),
        Field("deliver_group", "'g'", "'a b'"),
        Field("rate_limit_bps", "1", "8000000", "-1"),
        Field("sample_freq", "'50'", "'100%'", "'200'", "'+5'", "'often'"),
        .. Fields("flow_control headers_only mem_storage direct", "true"),
        Field("num_replicas", "1", "-1", "3"),
        Field("metadata", "{'a':'b'}", $"{{'a':'{new string('m', 131_072)}'}}"),
        Field("pause_until", "'2020-01-02T03:04:05Z'", "'2200-01-02T03:04:05.123456789Z'"),
        Field("priority_policy", "'none'", "'overflow'", "'pinned_client','priority_groups':['g']", "'prioritized','priority_groups':['g']", "'best'"),
        Field("priority_groups", "['g']", "['g','h']", "['']", "['a b','']", "['seventeen_letters']"),
    ];

    private static string[] Field(string name, params string[] values) => Array.ConvertAll(values, value => $"'{name}':{value}");

    private static IEnumerable<string[]> Fields(string names, params string[] values) => names.Split(' ').Select(name => Field(name, values));
}
