using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.RunningServer;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary>Lets the code by which a server reads another one use the connection of a command.</summary>
internal sealed class ClientConnection(NatsConnection nats) : IRemoteConnection
{
    public async Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler)
    {
        var listener = new RawListener(nats, subject, (shown, replyTo, headers, payload) =>
            handler(new(Encoding.UTF8.GetBytes(shown), Encoding.UTF8.GetBytes(replyTo), headers, payload)));
        await nats.AddSubAsync(listener);
        return listener;
    }

    public async Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers)
    {
        var block = headers.Length == 0 ? null : new NatsHeaders();
        Array.ForEach(headers, header => block![header.Name] = header.Value);
        await nats.PublishAsync(subject, payload, block, replyTo);
        return true;
    }
}
