using Bayou.Workloads;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using Bayou.Worlds.Simulated;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>The ledger finds each kind of broken promise, and nothing in a history that keeps them.</summary>
public sealed class LedgerTests : IDisposable
{
    private readonly SimulatedStage _stage = new(seed: 1, pool: null);
    private readonly Account _account = new("A");
    private readonly World _world;

    public LedgerTests() => _world = new World(_stage, new WorldOptions(1));

    private IEnumerable<string> Symptoms => _world.Ledger.Findings.Select(static finding => finding.Symptom);

    public void Dispose() => _stage.Dispose();

    [Fact]
    public void OnlyAnAcknowledgedMessageWithoutAnExcuse_IsLost()
    {
        var queue = Open(Promise.Once);
        var (arrived, purged, inDoubt) = (Publish(queue), Publish(queue), Publish(queue, isAcknowledged: false));
        queue.Receive(arrived.Payload, "");
        queue.Excuse(purged, "a purge");
        Assert.True(queue.IsSettled);

        inDoubt.Acknowledge("late");
        queue.Circumstance = static _ => "after a restart";
        queue.Close();

        Assert.Equal(["queue: lost, after a restart"], Symptoms);
        Assert.StartsWith($"{inDoubt} at Q", _world.Ledger.Findings[0].Details, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Repeats.Never, true, "queue: repeated")]
    [InlineData(Repeats.Flagged, false, "queue: repeated without the flag")]
    [InlineData(Repeats.Flagged, true, null)]
    [InlineData(Repeats.Allowed, false, null)]
    public void Repeat_IsJudgedByThePromise(Repeats repeats, bool isFlagged, string? symptom)
    {
        var queue = Open(new Promise(repeats));
        var message = Publish(queue);

        queue.Receive(message.Payload, "");
        queue.Receive(message.Payload, "", isFlagged);

        Assert.Equal(symptom, Symptoms.SingleOrDefault());
    }

    [Fact]
    public void MessageThatComesAgainAndAgain_Circles()
    {
        var queue = Open(Promise.AtLeastOnce with { MostArrivals = 3 });
        var message = Publish(queue);

        Enumerable.Repeat(message.Payload, 4).ToList().ForEach(payload => queue.Receive(payload, ""));

        Assert.Equal(["queue: circles"], Symptoms);
    }

    [Fact]
    public void RepeatsThatTheReceiverHasCaused_AreNoCircle()
    {
        var queue = Open(Promise.AtLeastOnce with { MostArrivals = 1 });
        var message = Publish(queue);
        queue.Receive(message.Payload, "");

        queue.OweRepeat(message);
        queue.Receive(message.Payload, "");
        Assert.Empty(Symptoms);

        queue.Receive(message.Payload, "");
        Assert.Equal(["queue: circles"], Symptoms);
    }

    [Theory]
    [InlineData(true, "queue: out of order")]
    [InlineData(false, null)]
    public void Order_BindsOnlyWhatWasAcknowledgedBeforeTheNextPublish(bool isAcknowledged, string? symptom)
    {
        var queue = Open(Promise.OnceInOrder);
        var (first, second) = (Publish(queue, isAcknowledged), Publish(queue));

        queue.Receive(second.Payload, "");
        queue.Receive(first.Payload, "");

        Assert.Equal(symptom, Symptoms.SingleOrDefault());
    }

    [Theory]
    [InlineData(false, "queue: out of order")]
    [InlineData(true, null)]
    public void Order_DoesNotBindTheCopyOfARemovedMessage(bool isRemoved, string? symptom)
    {
        var queue = Open(Promise.OnceInOrder);
        var (first, second) = (Publish(queue), Publish(queue));
        queue.AllowRepeat(first);
        if (isRemoved)
        {
            queue.Excuse(first, "a purge");
        }

        queue.Receive(second.Payload, "");
        queue.Receive(first.Payload, "");

        Assert.Equal(symptom, Symptoms.SingleOrDefault());
    }

    [Theory]
    [InlineData(false, true, null)]
    [InlineData(true, true, "queue: out of order")]
    [InlineData(false, false, "queue: out of order")]
    public void Order_DoesNotBindALateCopyWhoseOriginalWasNotOwed(bool isOwed, bool hasLateCopy, string? symptom)
    {
        var queue = Open(Promise.OnceInOrder);
        var first = Publish(isOwed ? queue : Open(Promise.Once));
        var second = Publish(queue);
        queue.AllowRepeat(first);
        if (hasLateCopy)
        {
            queue.AllowLateCopy(first);
        }

        queue.Receive(second.Payload, "");
        queue.Receive(first.Payload, "");

        Assert.Equal(symptom, Symptoms.SingleOrDefault());
    }

    [Fact]
    public void ArrivalsThatDoNotBelongHere_AreFound()
    {
        var queue = Open(Promise.Once);
        var (refused, changed) = (Publish(queue, isAcknowledged: false), Publish(queue).Payload.ToArray());
        refused.Refuse("full");
        changed[^1] ^= 1;

        queue.Receive(refused.Payload, "");
        queue.Receive(changed, "");
        queue.Receive(_world.Ledger.Issue("p", _account, "other").Payload, "");
        queue.Receive(_world.Ledger.Issue("p", new Account("B"), "jobs").Payload, "");

        Assert.Equal(
            ["gets a refused message", "gets what was never published", "gets what is not its own", "gets another account's message"],
            Symptoms.Select(static symptom => symptom["queue: ".Length..]));
    }

    [Fact]
    public void AbandonedWorld_KeepsServersThatEndAndMessagesOfOtherAccounts()
    {
        var queue = Open(Promise.Once);
        queue.Receive(_world.Ledger.Issue("p", _account, "other").Payload, "");
        queue.Receive(_world.Ledger.Issue("p", new Account("B"), "jobs").Payload, "");
        _world.Ledger.Report("server: ends by itself, IOException", "");

        _world.Abandon("circles", "", since: TimeSpan.Zero);

        Assert.Equal(["queue: gets another account's message", "server: ends by itself, IOException", "circles"], Symptoms);
    }

    [Fact]
    public void Backup_OwesWhatWasAcknowledgedBeforeItAndUnfinishedAfterIt()
    {
        var queue = Open(Promise.Once);
        var (waiting, finishedMeanwhile, finishedLater, begun) = (Publish(queue), Publish(queue), Publish(queue), Pass());
        Pass();
        Publish(queue);
        queue.Finish(finishedMeanwhile, "worker");
        var backup = new RestoredBackup("backup", _world.Main, _world.Main, begun, Pass());
        Pass();
        queue.Finish(finishedLater, "worker");

        Assert.Equal([waiting, finishedLater], queue.InBackup(backup).Missing);
    }

    [Theory]
    [InlineData(true, "restored queue: comes again, although its ack was stored before the backup")]
    [InlineData(false, null)]
    public void Backup_KeepsTheAcksThatWereStoredBeforeIt(bool isBefore, string? symptom)
    {
        var queue = Open(Promise.AtLeastOnce);
        var (message, before, begun, meanwhile) = (Publish(queue), Pass(), Pass(), Pass());
        queue.ConfirmAck(message, isBefore ? before : meanwhile);

        queue.InBackup(new RestoredBackup("backup", _world.Main, _world.Main, begun, Pass())).Receive(message.Payload, "");

        Assert.Equal(symptom, Symptoms.SingleOrDefault());
    }

    private Destination Open(Promise promise) => _world.Ledger.Open("queue", "Q", _account, promise);

    private Message Publish(Destination queue, bool isAcknowledged = true)
    {
        var message = _world.Ledger.Issue("publisher", _account, "jobs", size: 20);
        queue.Expect(message);
        if (isAcknowledged)
        {
            message.Acknowledge("stored");
        }

        Pass();
        return message;
    }

    private TimeSpan Pass()
    {
        _stage.Loop.RunUntil(_stage.Loop.Now + TimeSpan.FromSeconds(1));
        return _world.Now;
    }
}
