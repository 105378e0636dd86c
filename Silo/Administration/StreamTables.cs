using System.Text;
using System.Text.Json;
using Bayou.Gateway.Protocol;
using Bayou.Silo.Commands;
using static Bayou.Silo.Administration.AdminTables;

namespace Bayou.Silo.Administration;

/// <summary>Formats a server's answers about streams, consumers, their messages and their clients.</summary>
internal static class StreamTables
{
    private const string Terms = "Lag: messages not delivered yet; pending: delivered and not acknowledged";

    private static readonly string[] Durations = ["max_age", "duplicate_window", "ack_wait", "inactive_threshold", "idle_heartbeat", "max_expires"];

    public static string Streams(JsonElement page)
    {
        var table = new TextTable("STREAM", "SUBJECTS", "MESSAGES", "BYTES", "REPLICAS", "LEADER", "CONSUMERS", "STALLED", "MAX LAG", "PENDING");
        foreach (var stream in page.GetProperty("streams").EnumerateArray())
        {
            table.Add(Texts(stream, "name", "subjects", "messages", "bytes", "replicas", "leader", "consumers", "stalled", "max_lag", "pending"));
        }

        return $"{table}\n{Counted(page, "streams")}. {Terms}\n{Unanswered(page)}";
    }

    public static string Consumers(JsonElement page)
    {
        var table = new TextTable("STREAM", "CONSUMER", "FILTER", "STATE", "DELIVERED UP TO", "LAG", "PENDING");
        foreach (var consumer in page.GetProperty("consumers").EnumerateArray())
        {
            table.Add(Texts(consumer, "stream", "name", "filters", "state", "last_sent", "lag", "pending"));
        }

        return $"{table}\n{Counted(page, "consumers")}. {Terms}\nWhy one is late: bayou consumer show STREAM CONSUMER\n{Unanswered(page)}";
    }

    public static string Clients(JsonElement page) => $"{Connections(page.GetProperty("clients"))}\n{Counted(page, "clients")}\n"
        + (page.GetProperty("unanswered_count").GetInt32() is > 0 and var count ? $"Not complete: no answer from {count} of the servers\n" : "");

    public static string Stream(JsonElement page)
    {
        var (info, rates) = (page.GetProperty("info"), page.GetProperty("rates"));
        var (state, cluster) = (info.GetProperty("state"), info.GetProperty("cluster"));
        var table = new TextTable("Stream", Text(page, "stream"));
        table.Add("Messages", $"{Text(state, "messages")} of {Text(state, "bytes")} bytes, sequences {Text(state, "first_seq")} to {Text(state, "last_seq")}");
        table.Add("Newest", state.GetProperty("last_seq").GetUInt64() > 0 ? Text(state, "last_ts") : "-");
        table.Add("Per second", rates.GetArrayLength() > 0 ? rates[rates.GetArrayLength() - 1].ToString() : "- (measured where the server has a dashboard)");
        table.Add("Consumers", Text(state, "consumer_count"));

        // JetStream calls a single server by its name for clients, and the other commands by that of its store.
        table.Add("Leader", cluster.TryGetProperty("name", out _) ? Text(cluster, "leader") : "this server");
        foreach (var replica in cluster.TryGetProperty("replicas", out var replicas) ? replicas.EnumerateArray() : [])
        {
            table.Add("Replica", $"{Text(replica, "name")}, {(replica.GetProperty("current").GetBoolean() ? "current" : "not current")}");
        }

        List<JsonElement> origins = info.TryGetProperty("mirror", out var mirror) ? [mirror]
            : info.TryGetProperty("sources", out var sources) ? [.. sources.EnumerateArray()]
            : [];
        foreach (var origin in origins)
        {
            var trouble = origin.TryGetProperty("error", out var error) ? $", stuck: {Text(error, "description")}" : "";
            table.Add("Copies from", $"{Text(origin, "name")}, {Text(origin, "lag")} behind{trouble}");
        }

        if (info.TryGetProperty("move", out var move) && move.TryGetProperty("problem", out _))
        {
            table.Add("Stuck", $"move: {Text(move, "problem")}");
        }

        List<JsonElement> jobs = info.TryGetProperty("standing_jobs", out var standing) ? [.. standing.EnumerateArray()] : [];
        foreach (var job in jobs)
        {
            table.Add("Stuck", $"{Text(job, "kind")}: {Text(job, "reason")}");
        }

        return $"{table}\n{Settings(info)}";
    }

    public static string Consumer(JsonElement page)
    {
        var info = page.GetProperty("info");
        var table = new TextTable("Consumer", $"{Text(page, "consumer")} of {Text(page, "stream")}");
        table.Add("State", Text(page, "state"));
        table.Add("Delivered up to", Text(info.GetProperty("delivered"), "stream_seq"));
        table.Add("Acknowledged up to", Text(info.GetProperty("ack_floor"), "stream_seq"));
        table.Add("Not delivered yet", Text(info, "num_pending"));
        table.Add("Unacknowledged", Text(info, "num_ack_pending"));
        table.Add("Redelivered", Text(info, "num_redelivered"));
        table.Add("Waiting requests", Text(info, "num_waiting"));
        var text = new StringBuilder($"{table}\n").AppendJoin('\n', page.GetProperty("findings").EnumerateArray().Select(TextOf)).Append("\n\n");
        if (info.TryGetProperty("order", out var order) && order.GetProperty("blocked") is var blocked && blocked.GetArrayLength() > 0)
        {
            var keys = new TextTable("KEY", "WAITS FOR", "SINCE", "FAILED DELIVERIES", "GIVEN UP", "HELD BEHIND IT");
            foreach (var key in blocked.EnumerateArray())
            {
                keys.Add(Texts(key, "key", "stream_seq", "since", "num_failed", "given_up", "num_held"));
            }

            text.Append("Blocked keys: ").Append(Text(order, "num_blocked")).Append('\n').Append(keys).Append('\n');
        }

        if (page.GetProperty("readers") is var readers && readers.GetArrayLength() > 0)
        {
            text.Append("Read by:\n").Append(Connections(readers)).Append('\n');
        }

        if (page.TryGetProperty("oldest", out var oldest))
        {
            text.Append("The oldest message that it has not finished:\n").Append(Message(oldest)).Append('\n');
        }

        if (info.TryGetProperty("dead_letters", out _))
        {
            var names = $"{Text(page, "stream")} {Text(page, "consumer")}";
            text.Append("To see its dead letters: bayou consumer dead-letters ").Append(names).Append("\n\n");
        }

        return text.Append(Settings(info)).ToString();
    }

    public static string Messages(JsonElement page) => page.GetProperty("messages") is var messages && messages.GetArrayLength() > 0
        ? string.Concat(messages.EnumerateArray().Select(Message))
        : "There are no such messages.\n";

    public static string DeadLetters(JsonElement page) => string.Concat(page.GetProperty("messages").EnumerateArray().Select(Message))
        + (page.TryGetProperty("next", out var next) ? $"There may be more: --from {next}\n"
            : page.GetProperty("messages").GetArrayLength() == 0 ? $"It has no dead letters in {Text(page, "stored_in")}.\n"
            : $"To send one again: bayou consumer resend {Text(page, "stream")} {Text(page, "consumer")} SEQUENCE, or --all\n");

    private static string Message(JsonElement message)
    {
        var place = string.Join(' ', Texts(message, "sequence", "time", "subject", "reply").Where(static part => part != "-"));
        var headers = message.TryGetProperty("headers", out var all) ? string.Concat(all.EnumerateArray().Select(static one => $"  {TextOf(one)}\n")) : "";
        var content = message.TryGetProperty("base64", out var bytes) ? PayloadText.Of(bytes.GetBytesFromBase64())
            : message.TryGetProperty("unreadable", out _) ? "(encrypted with a key that the server does not have)"
            : Text(message, "text");
        return $"[{place}]\n{headers}  {content}{(message.TryGetProperty("cut", out _) ? $"... ({Text(message, "size")} bytes)" : "")}\n";
    }

    private static TextTable Connections(JsonElement clients)
    {
        var table = new TextTable("CLIENT", "USER", "ACCOUNT", "LANGUAGE", "VERSION", "ADDRESS", "SERVER", "SUBSCRIPTIONS", "PENDING BYTES", "ID");
        foreach (var client in clients.EnumerateArray())
        {
            var session = client.GetProperty("sessions").EnumerateArray().Select(TextOf).FirstOrDefault();

            // Shortened, since a server without a name is listed by its id of 56 letters.
            var server = Text(client, "server") is var name && name == Text(client, "server_id") && name.Length > 8 ? name[..8] : name;
            table.Add([
                session ?? Text(client, "name"),
                .. Texts(client, "user", "account", "lang", "version", "address"),
                server,
                .. Texts(client, "subscriptions", "pending_bytes"),
                session ?? $"{Text(client, "server_id")}:{Text(client, "cid")}"]);
        }

        return table;
    }

    /// <summary>The fields of a configuration that are set, under JetStream's names, and Bayou's own keys in its metadata.</summary>
    private static TextTable Settings(JsonElement info)
    {
        var table = new TextTable("SETTING", "VALUE");
        foreach (var field in info.GetProperty("config").EnumerateObject()
            .Where(static field => field.Name is not ("name" or "durable_name" or "metadata"))
            .Where(static field => field.Value.GetRawText() is not ("false" or "0" or "-1" or "{}")))
        {
            table.Add(field.Name, Durations.Contains(field.Name)
                ? GoFormat.Duration(TimeSpan.FromTicks(field.Value.GetInt64() / TimeSpan.NanosecondsPerTick))
                : Cell(field.Value));
        }

        if (info.GetProperty("config").TryGetProperty("metadata", out var metadata))
        {
            foreach (var key in metadata.EnumerateObject().Where(static key => key.Name.StartsWith("bayou.", StringComparison.Ordinal)))
            {
                table.Add(PayloadText.Escape(key.Name), Cell(key.Value));
            }
        }

        return table;
    }

    private static string Counted(JsonElement page, string things) => $"{Text(page, "count")} of {Text(page, "total")} {things}";

    private static string[] Texts(JsonElement owner, params IReadOnlyList<string> names) =>
        [.. names.Select(name => owner.TryGetProperty(name, out var value) && Cell(value) is { Length: > 0 } text ? text : "-")];

    private static string Cell(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => string.Join(", ", value.EnumerateArray().Select(Cell)),
        JsonValueKind.Object =>
            $"{{{string.Join(", ", value.EnumerateObject().Select(static field => $"{PayloadText.Escape(field.Name)}: {Cell(field.Value)}"))}}}",
        JsonValueKind.String => TextOf(value),
        _ => value.GetRawText(),
    };
}
