using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Buckets;

/// <summary>Publishes as the libraries for buckets and objects send them. They have no ids, which would keep replaced messages from being compacted.</summary>
internal static class PlainPublishes
{
    /// <summary>Sends a message once, and notes its ack. Without one it is in doubt.</summary>
    public static async Task<ApiAnswer> PublishOnceAsync(this NatsClient client, Message message, Headers? headers = null, params int[] expectedRefusals)
    {
        var answer = new ApiAnswer(await client.RequestAsync(message.Subject, message.Payload, headers));
        if (answer.IsSuccess)
        {
            message.Acknowledge($"{answer} at {client.Server}");
        }
        else
        {
            message.Note(client.Name, $"gets {answer}");
        }

        client.World.Ledger.CheckRefusal(message, answer, expectedRefusals);
        return answer;
    }
}
