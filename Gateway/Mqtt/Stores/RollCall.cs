using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// Tells a server of a leaf's cluster that is gone from one that has only lost its route, and still serves its devices with the hub. One server stores a
/// question there, and the other removes it.
/// </summary>
internal sealed class RollCall(MqttStream stream)
{
    private const string Prefix = "asked.";
    private const string Headers = "NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: 0\r\nNats-TTL: 600\r\n\r\n";

    /// <summary>Asks whether a server is there; false if it has left an earlier question open, or there is no room for one.</summary>
    public async Task<bool> TryAskAsync(string server)
    {
        try
        {
            return await stream.WriteAsync(Encoding.UTF8.GetBytes(Prefix + server), Encoding.ASCII.GetBytes(Headers), payload: []) is not null;
        }
        catch (MqttException exception) when (exception.LacksRoom)
        {
            // The sessions of a server that is gone must end, since their messages may be what takes the room.
            return false;
        }
    }

    /// <summary>Removes the question for this server, if there is one.</summary>
    public async Task AnswerAsync(string server)
    {
        if (await stream.ReadAsync(new MessageQuery(Subject: Prefix + server)) is { } question)
        {
            await stream.PurgeAsync(new StreamPurge(question.Subject, Before: question.Sequence + 1));
        }
    }
}
