using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

/// <summary>
/// The ack secrets of subscribe requests whose outcome is unknown. The client of one has got an error, but the channel may store the member later, which would
/// then keep the client from its own durable.
/// </summary>
internal sealed class UnansweredSubscribes
{
    private const int MaxCount = 1024;

    private readonly Dictionary<(ClientId Client, ChannelName Channel), ulong> _secrets = [];

    public void Note(ClientId client, ChannelName channel, ulong secret)
    {
        Forget(client, channel);
        if (_secrets.Count < MaxCount)
        {
            _secrets.Add((client, channel), secret);
        }
    }

    public bool TryFind(ClientId client, ChannelName channel, out ulong secret) => _secrets.TryGetValue((client, channel), out secret);

    public void Forget(ClientId client, ChannelName channel) => _secrets.Remove((client, channel));
}
