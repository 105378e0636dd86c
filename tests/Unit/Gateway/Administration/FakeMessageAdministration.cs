using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>A channel with the messages that a test sets, which notes the requests.</summary>
internal sealed class FakeMessageAdministration : IMessageAdministration
{
    public string Channel { get; init; } = "orders";

    public IReadOnlyList<ShownMessage> Messages { get; init; } = [];

    public MessageSelection? Asked { get; private set; }

    public Task<string?> FindChannelAsync(string stream) => Task.FromResult(stream == Channel ? Channel : null);

    public Task<IReadOnlyCollection<ulong>> FindResentLettersAsync(string stream, string consumer) => throw new NotSupportedException();

    public Task<LetterSettlement> SettleDeadLetterAsync(string stream, string consumer, string channel, ulong sequence, bool isDropped, bool mayDelete) =>
        throw new NotSupportedException();

    public Task<MessagePage?> ReadAsync(string channel, MessageSelection selection)
    {
        Asked = selection;
        return Task.FromResult(channel == Channel ? new MessagePage(1, (ulong)Messages.Count, Messages) : null);
    }
}
