using System.Text.Json;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>Creates and updates streams or consumers with a few odd settings each, or sends odd bodies with the other requests.</summary>
internal sealed class SettingsScript(Recorder server, Dice dice)
{
    private const int Requests = 30;
    private const string Stream = "'name':'S','subjects':['s.*']";

    public static Task PlayAsync(Recorder server, Dice dice)
    {
        var script = new SettingsScript(server, dice);
        return dice.Weigh<Func<Task>>((5, script.PutStreamsAsync), (4, script.PutConsumersAsync), (1, script.SendBodiesAsync))();
    }

    /// <summary>An object of the given fields. Of two with one name the later counts.</summary>
    private static string Json(string fields) => "{" + string.Join(',', JsonElement.Parse("{" + fields.Replace('\'', '"') + "}").EnumerateObject()
        .GroupBy(static field => field.Name, StringComparer.Ordinal).Select(static same => same.Last().ToString())) + "}";

    private string Add(string fields, IReadOnlyList<string[]> odd) =>
        fields + string.Concat(Enumerable.Range(0, dice.Pick(0, 1, 1, 2, 2, 3, 5)).Select(_ => "," + dice.Pick<string>(dice.Pick(odd))));

    private async Task PutStreamsAsync()
    {
        await server.AskAsync("STREAM.CREATE.O", Json("'name':'O','subjects':['o.*'],'max_msg_size':1000,'allow_direct':true"));
        await server.AskAsync("STREAM.CREATE.B", Json("'name':'B','sources':[{'name':'S'}]"));
        string? stored = null;
        for (var request = 0; request < Requests; request++)
        {
            var fields = Add(stored is null || dice.OneIn(4) ? Stream : stored, OddSettings.OfStreams);
            stored = await server.AskAsync(stored is null != dice.OneIn(8) ? "STREAM.CREATE.S" : "STREAM.UPDATE.S", Json(fields)) ? fields : stored;
            stored = stored is not null && dice.OneIn(3) && await server.AskAsync("STREAM.DELETE.S") ? null : stored;
        }
    }

    private async Task PutConsumersAsync()
    {
        var kind = dice.Pick(
            "", "", ",'retention':'workqueue'", ",'retention':'interest'", ",'max_consumers':1",
            ",'consumer_limits':{'max_ack_pending':10,'inactive_threshold':3600000000000}");
        await server.AskAsync("STREAM.CREATE.S", Json(Stream + kind));
        if (dice.OneIn(3))
        {
            await server.AskAsync(
                "CONSUMER.CREATE.S.X", Json("'stream_name':'S','config':{'durable_name':'X','ack_policy':'explicit','filter_subject':'s.b'}"));
        }

        string? stored = null;
        for (var request = 0; request < Requests; request++)
        {
            var fields = Add(
                stored ?? dice.Pick("'durable_name':'C'", "'durable_name':'C'", "'name':'C'") + ",'ack_policy':'explicit'", OddSettings.OfConsumers);
            var config = Json(fields);

            // Without a name in the subject or the body, each server would draw its own.
            var isNamed = config.Contains("\"name\":\"", StringComparison.Ordinal) && !config.Contains("\"name\":\"D", StringComparison.Ordinal);
            var subject = dice.Weigh((14, "CREATE.S.C"), (3, "DURABLE.CREATE.S.C"), (1, "CREATE.S.C.s.a"), (1, "CREATE.GONE.C"), (isNamed ? 2 : 0, "CREATE.S"));
            var more = dice.Weigh((20, ""), (4, ",'action':'create'"), (4, ",'action':'update'"), (6, ",'pedantic':true"), (1, ",'action':'x'"));
            stored = await server.AskAsync($"CONSUMER.{subject}", Json($"'stream_name':'S','config':{config}{more}")) ? fields : stored;
            stored = stored is not null && dice.OneIn(3) && await server.AskAsync("CONSUMER.DELETE.S.C") ? null : stored;
        }
    }

    private async Task SendBodiesAsync()
    {
        await server.AskAsync("STREAM.CREATE.S", Json(Stream));
        await server.AskAsync("CONSUMER.CREATE.S.C", Json("'stream_name':'S','config':{'durable_name':'C'}"));
        await server.SendAsync(new("s.a", "hello"));
        for (var request = 0; request < Requests; request++)
        {
            var (stream, consumer) = (dice.Pick("S", "S", "GONE"), dice.Pick("C", "C", "GONE"));
            string[] pages = ["{'offset':-1}", "{'offset':1}", "{'offset':9}", "{'offset':'1'}"];
            var (operation, bodies) = dice.Pick<(string, string[])>(
                (dice.Pick("STREAM.NAMES", "STREAM.LIST"), [.. pages, "{'subject':'s.a'}", "{'subject':'x'}"]),
                ($"CONSUMER.{dice.Pick("NAMES", "LIST")}.{stream}", pages),
                ($"STREAM.INFO.{stream}", [.. pages, "{'subjects_filter':'>','offset':-1}", "{'subjects_filter':'>','offset':9}", "{'deleted_details':true}"]),
                ($"STREAM.MSG.GET.{stream}", ["{'seq':1}", "{'seq':-1}", "{'seq':1,'last_by_subj':'s.a'}", "{'seq':1,'batch':2}", "{'next_by_subj':'s.*'}"]),
                ($"STREAM.MSG.DELETE.{stream}", ["{'seq':0}", "{'seq':9}", "{'seq':'1'}"]),
                ("STREAM.PURGE.GONE", ["{'seq':1,'keep':1}", "{'filter':1}"]),
                (dice.Pick("STREAM.DELETE.GONE", $"CONSUMER.DELETE.{stream}.GONE", $"CONSUMER.INFO.{stream}.{consumer}"), ["{ }"]),
                (dice.Pick("STREAM.CREATE.T", $"STREAM.UPDATE.{stream}", $"CONSUMER.CREATE.{stream}.D"), ["{ }"]),
                ("STREAM.SNAPSHOT.S", ["{'deliver_subject':'d.*'}", "{'deliver_subject':''}"]),
                ($"CONSUMER.PAUSE.{stream}.{consumer}", ["{'pause_until':'2200-01-02T03:04:05Z'}", "{'pause_until':1}"]),
                ($"CONSUMER.UNPIN.{stream}.{consumer}", ["{'group':'g'}", "{'group':'a b'}"]));
            var body = dice.OneIn(2) ? dice.Pick<string>(bodies) : dice.Pick("", "{}", "null", "[]", "{", "text", "{'unknown':1}");
            await server.AskAsync(operation, body.Replace('\'', '"'));
        }
    }
}
