using System.Text.Json.Nodes;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Says in words why a consumer is late. Pure.</summary>
internal static class ConsumerFindings
{
    /// <summary>The census and JetStream's description are of different moments. The page shows the figures of the second, so its state must too.</summary>
    public static ReaderCount Align(ReaderCount counted, JsonObject info)
    {
        var aligned = counted with
        {
            Lag = (ulong)(long)info["num_pending"]!,
            Pending = (ulong)(long)info["num_ack_pending"]!,
            Unfinished = HasGivenUp(info) ? Math.Max(1, counted.Unfinished) : 0,
            IsPaused = (bool?)info["paused"] == true,
        };
        return aligned.HasWork ? aligned : aligned with { Idle = TimeSpan.Zero };
    }

    /// <param name="info">JetStream's description of the consumer.</param>
    /// <param name="readers">The clients that read it.</param>
    /// <param name="position">The leader's count of its messages; null if that is missing.</param>
    /// <param name="letterStream">The stream for its dead letters; null if there is none.</param>
    public static IEnumerable<string> Of(JsonObject info, ClientCensus readers, ReaderCount? position, CountedChannel? letterStream = null)
    {
        var (lag, pending, redelivered) = ((long)info["num_pending"]!, (long)info["num_ack_pending"]!, (long)info["num_redelivered"]!);
        var (config, idle, abandoned) = (info["config"]!, position?.Idle ?? default, (long)(position?.Abandoned ?? 0));
        yield return lag + pending > 0
            ? $"It has {Messages(lag + pending)} to finish: {lag:n0} not delivered yet, {pending:n0} delivered and not acknowledged."
            : HasGivenUp(info) ? "It has nothing to deliver, but messages that it has given up are not settled."
            : abandoned > 0 ? "It has nothing to deliver."
            : "It has finished every message.";
        if (abandoned > 0)
        {
            yield return $"It has given up {Messages(abandoned)} after max_deliver deliveries. To get them back, give it a stream for dead letters.";
        }

        if ((bool?)info["paused"] == true)
        {
            yield return $"It is paused until {config["pause_until"]}.";
        }

        if (idle >= ReaderCount.StallTime)
        {
            yield return $"It has finished no message for at least {GoFormat.Uptime(idle)}.";
        }

        if (redelivered > 0 && pending > 0)
        {
            var wait = GoFormat.Duration(TimeSpan.FromTicks(((long?)config["ack_wait"] ?? 0) / TimeSpan.NanosecondsPerTick));
            yield return $"It has delivered {Messages(redelivered)} more than once: the client fails, or takes longer than the ack wait of {wait}.";
        }

        if (lag > 0 && (long?)config["max_ack_pending"] is > 0 and var limit && pending >= limit)
        {
            yield return $"It delivers nothing new until an ack comes, because max_ack_pending is {limit:n0}.";
        }

        if (info["order"] is { } order && order["blocked"]!.AsArray().FirstOrDefault(static key => (long)key!["num_failed"]! > 0) is { } blocked)
        {
            var remedy = (string?)config["metadata"]?["bayou.on_dead_letter"] == "wait"
                ? "Send its dead letter again, or drop it."
                : "The key goes on once its dead letter is stored.";
            yield return $"Key {blocked["key"]} waits for message {blocked["stream_seq"]}, which "
                + ((bool)blocked["given_up"]! ? $"was given up. {remedy}" : "has failed and will be delivered again.");
        }

        if ((bool?)info["order"]?["full"] == true)
        {
            yield return $"It reads no further until a blocked key goes on, because {Messages((long)info["order"]!["num_held"]!)} are held (bayou.max_held).";
        }

        if (info["dead_letters"] is { } letters && letters["error"] is { } error)
        {
            yield return $"Stream {letters["stream"]} does not take its dead letters: {error}. {AdviseOn($"{error}", letterStream)}";
        }

        if ((long?)info["dead_letters"]?["num_skipped"] is > 0 and var skipped)
        {
            yield return $"It has given up {Messages(skipped)} without a letter, because stream {info["dead_letters"]!["stream"]} had refused too many.";
        }

        if ((bool?)info["dead_letters"]?["unchecked"] == true)
        {
            yield return $"Its creator's right to write into stream {info["dead_letters"]!["stream"]} was never checked. Update it to confirm, or delete it.";
        }

        if ((long?)info["dead_letters"]?["num_resent"] is > 0 and var resent)
        {
            yield return $"Stream {info["dead_letters"]!["stream"]} keeps {ConfigChanges.Count(resent, "dead letter")} until what was sent again is finished.";
        }

        // Clients of a nats-server that is joined by a route are not known here, but their requests and subscriptions are.
        if (readers is { Connections.Count: 0, UnansweredCount: 0 } && (int?)info["num_waiting"] is null or 0 && (bool?)info["push_bound"] != true)
        {
            yield return config["deliver_subject"] is { } subject ? $"No client subscribes to {subject}." : "No connected client has asked it for messages.";
        }
    }

    private static bool HasGivenUp(JsonObject info) => (long?)info["order"]?["num_blocked"] > 0 || (long?)info["dead_letters"]?["num_unstored"] > 0;

    private static string AdviseOn(string refusal, CountedChannel? stream)
    {
        const string OrOther = "or name another as bayou.dead_letters in the consumer's settings (--dead-letters).";
        var limit = refusal switch
        {
            "maximum messages exceeded" => "max_msgs",
            "maximum bytes exceeded" => "max_bytes",
            "maximum messages per subject exceeded" => "max_msgs_per_subject",
            "message size exceeds maximum allowed" => "max_msg_size",
            _ when refusal.EndsWith("max_msg_size", StringComparison.Ordinal) => "max_msg_size",
            _ when refusal.EndsWith("max_bytes", StringComparison.Ordinal) => "max_bytes",
            _ => null,
        };
        return stream is null ? $"Create that stream, move it here if it is in another region, {OrOther}"
            : limit is null || stream.ReadConfig()?[limit] is not { } value ? $"Change that stream, {OrOther}"
            : $"Raise {limit} of {stream.Stream} (now {value}){(refusal.StartsWith("maximum", StringComparison.Ordinal) ? ", or remove messages there" : "")}.";
    }

    private static string Messages(long count) => ConfigChanges.Count(count, "message");
}
