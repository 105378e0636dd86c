using Bayou.Workloads.Faults;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Clients.JetStream;

/// <summary>Checks that streams take messages. The ledger owes only what is acknowledged, so by itself it would pass a stream that refuses all.</summary>
internal static class Writes
{
    /// <summary>Publishes new messages until one is acknowledged, as must happen after the faults.</summary>
    /// <param name="workload">The publisher.</param>
    /// <param name="kind">Beginning of the symptom.</param>
    /// <param name="publish">Publishes a message, and notes its outcome in the ledger.</param>
    public static async Task RequireWriteAsync(this Workload workload, string kind, Func<Task<Message>> publish)
    {
        Message? last = null;
        if (!await workload.World.EventuallyAsync(async () => (last = await publish()).AcknowledgedAt is not null))
        {
            workload.Ledger.Report($"{kind}: takes no message after the faults", $"{last} of {workload.Name}", last);
        }
    }

    /// <summary>Reports a final refusal whose code is none of those that the message or the stream's settings give a reason for.</summary>
    public static void CheckRefusal(this Ledger ledger, Message message, ApiAnswer answer, params int[] expected)
    {
        // A full disk is a fault that any stream may meet. The write after the faults shows that it has passed.
        var description = $"{answer["error"]?["description"]}";
        var isDiskFull = description.StartsWith("no space left", StringComparison.Ordinal);

        // A moment later the publish would find no responders.
        var isBeingDeleted = description == "stream is being deleted";

        // A condition of the publish needs an earlier message, which is in a database that is away.
        var isUnreadable = description.EndsWith("cannot be read now", StringComparison.Ordinal) && ledger.Counts.ContainsKey(DatabaseWorkload.Outages);
        if (!answer.IsSuccess && !answer.IsPassing && !isDiskFull && !isBeingDeleted && !isUnreadable && !expected.Contains(answer.Error))
        {
            var words = string.Join(' ', description.Split(' ').Take(6));
            ledger.Report($"publish: is refused without a reason, with {answer.Error} {words}", $"{message} gets {answer}", message);
        }
    }
}
