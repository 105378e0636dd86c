using Bayou.Gateway.Channels;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

public sealed class RemotePublishesTests
{
    private readonly RefusalNotes _notes = new();
    private readonly RemoteStream _stream = new();
    private readonly StreamingConnection _sender;

    public RemotePublishesTests() => _sender = new() { Refusals = _notes };

    [Fact]
    public async Task RestOfARun_IsNotSent_IfTheWayOpensBehindItsFirstMessage()
    {
        _stream.Answers.Enqueue(Task.FromResult<PublishVerdict?>(new(Place: 0, PublishRefusal.LeadershipLost)));
        _stream.Answers.Enqueue(Task.FromResult<PublishVerdict?>(null));
        PublishTwo();
        Assert.Equal([0, 1], await TakeRefusedTicketsAsync());
        Assert.NotEmpty(_stream.Answers);
    }

    [Fact]
    public async Task Refusals_AreNotedInTheOrderOfTheMessages_IfTheAnswersComeInAnother()
    {
        var (first, full) = (new TaskCompletionSource<PublishVerdict?>(), new PublishVerdict(Place: 0, PublishRefusal.TooManyMessages));
        _stream.Answers.Enqueue(first.Task);
        _stream.Answers.Enqueue(Task.FromResult<PublishVerdict?>(full));
        PublishTwo();
        first.SetResult(full);
        Assert.Equal([0, 1], await TakeRefusedTicketsAsync());
    }

    private void PublishTwo()
    {
        for (_notes.Ticket = 0; _notes.Ticket < 2; _notes.Ticket++)
        {
            _sender.OnPublishIssued(cost: 0);
            _stream.TryAdd(_sender, NewRecord.Of("s"u8, replyTo: [], messageId: [], headers: [], []), ackInbox: []);
        }
    }

    private async Task<IEnumerable<int>> TakeRefusedTicketsAsync()
    {
        await _sender.WhenPublishesCompletedAsync();
        return _notes.TakeAll()!.Select(static refused => refused.Ticket);
    }

    private sealed class RemoteStream : IRemoteStream
    {
        private readonly RemotePublishes _publishes = new();

        public Queue<Task<PublishVerdict?>> Answers { get; } = new();

        public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
        {
            _publishes.Add(this, sender, message.Hold());
            return true;
        }

        public Task<PublishVerdict?> AskAsync(StreamingConnection sender, HeldRecord message) => Answers.Dequeue();

        public Task<bool> HasLeaderAsync() => Task.FromResult(true);

        public void SendSoon()
        {
            // Each message leaves as it is added.
        }

        public void CountRefused(PublishVerdict verdict)
        {
            // No operator looks at this stream.
        }
    }
}
