using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Channels;

/// <summary>A program that subscribes. During the storm it acknowledges late or not at all, and may close or crash and come again.</summary>
/// <param name="workload">Its owner.</param>
/// <param name="application">Its sessions.</param>
/// <param name="next">Gives the reader for each subscription: the same one for a durable or a group, and otherwise a new one.</param>
internal sealed class Subscriber(Workload workload, Application application, Func<Reader> next)
{
    /// <summary>Longer than a request may wait for the cluster.</summary>
    private const double DoubtSeconds = 20;

    private readonly Random _random = new(workload.Random.Next());
    private readonly HashSet<Message> _poison = [];

    public Application Application => application;

    /// <summary>Null before its first request.</summary>
    public Reader? Reader { get; private set; }

    private World World => workload.World;

    /// <summary>Subscribes until the world ends or its durable is given up.</summary>
    public async Task RunAsync()
    {
        var (isRestless, failingSince) = (_random.Chance(0.6), World.Now);
        while (Reader is not { Wish.Durable: not null, RetiredAt: not null })
        {
            var session = await application.OpenAsync();
            var reader = Reader = next();
            var wish = reader.Wish with { MaxInFlight = _random.Pick(1, 3, 20, 1024), AckWaitSeconds = _random.Pick(1, 1, 2, 4) };

            // A durable that resumes ignores the start position.
            wish = reader is { ConfirmedAt: not null, Wish.Durable: not null } && _random.Chance(0.5) ? wish with { Start = StartPosition.NewOnly } : wish;
            var answer = await session.SubscribeAsync(wish, reader.Confirm, delivery => Take(session, reader, delivery));
            World.Ledger.Count($"streaming subscribes: {(answer.IsSuccess ? "done" : "not done")}");
            if (answer.IsSuccess)
            {
                await StayAsync(session, reader, wish, isRestless);
                failingSince = World.Now;
                continue;
            }

            if (World.IsOverdue(failingSince))
            {
                throw new StuckException($"{reader.Owed.Kind}: is never made, {answer}", $"{application.Id} asks for {wish}");
            }

            application.HasDoubt |= answer.IsInDoubt;
            await application.EndAsync(isCrash: _random.Chance(0.5));
            await World.WaitAsync(1);
        }
    }

    private async Task StayAsync(StanClient session, Reader reader, StanSubscription wish, bool isRestless)
    {
        var isPlain = wish is { Durable: null, Queue: null };
        var way = await WaitForEndAsync(session, isRestless, mayDelete: wish.Queue is null);
        if (isPlain || way == Leaving.Unsubscribes)
        {
            reader.Retire("its subscription ends");
        }

        if (way is Leaving.Unsubscribes or Leaving.ClosesItsSubscription)
        {
            var answer = await session.LeaveAsync(wish, keepsDurable: way == Leaving.ClosesItsSubscription);
            application.HasDoubt |= answer.IsInDoubt;
            way = answer.IsSuccess ? way : Leaving.Crashes;
        }

        if (way is Leaving.Crashes or Leaving.ClosesItsSession)
        {
            await application.EndAsync(way == Leaving.Crashes);
        }

        await World.WaitAsync(_random.Seconds(0.01, 4) * World.Slowness, World.StormEnded);
    }

    /// <summary>Returns how to end the subscription; null if its session is lost.</summary>
    private async Task<Leaving?> WaitForEndAsync(StanClient session, bool isRestless, bool mayDelete)
    {
        TimeSpan? calmSince = null;
        while (!await World.InTimeAsync(session.Ended, World.IsStorming ? _random.Seconds(1, 20) * World.Slowness : TimeSpan.FromSeconds(5)))
        {
            var way = mayDelete && _random.Chance(0.1)
                ? Leaving.Unsubscribes
                : _random.Pick(Leaving.Crashes, Leaving.ClosesItsSession, Leaving.ClosesItsSubscription);
            if (isRestless && World.IsStorming && workload.Step($"{application.Id}: {way}"))
            {
                return way;
            }

            // A request that came late may have taken the subscription's place, which only a new session undoes.
            calmSince ??= World.IsStorming ? null : World.Now;
            if (application.HasDoubt && World.Now - calmSince > TimeSpan.FromSeconds(DoubtSeconds))
            {
                application.HasDoubt = false;
                return Leaving.ClosesItsSession;
            }
        }

        return null;
    }

    private void Take(StanClient session, Reader reader, StanMessage delivery)
    {
        if (reader.See(delivery, application.Id) is not { } message)
        {
            return;
        }

        // No further ones fail after the storm, since each may hold up its channel for several ack waits.
        if (World.IsStorming && reader.Channels[0].Rules.MaxDeliveries > 0 && message.Payload.Length % 7 == 0)
        {
            _poison.Add(message);
        }

        if (_poison.Contains(message) || (World.IsStorming && _random.Chance(0.05)))
        {
            return;
        }

        if (World.IsStorming && _random.Chance(0.1))
        {
            workload.Detach(AcknowledgeLaterAsync(session, reader, delivery, message));
        }
        else
        {
            reader.Acknowledge(delivery, message, application.Id);
        }
    }

    private async Task AcknowledgeLaterAsync(StanClient session, Reader reader, StanMessage delivery, Message message)
    {
        if (!await World.InTimeAsync(session.Ended, _random.Seconds(0.01, 2)))
        {
            reader.Acknowledge(delivery, message, application.Id);
        }
    }

    private enum Leaving
    {
        Crashes,
        ClosesItsSession,
        ClosesItsSubscription,
        Unsubscribes,
    }
}
