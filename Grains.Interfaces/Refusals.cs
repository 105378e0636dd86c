using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// Refusal texts that servers send to each other. They are a released format and must not change: a released gateway passes them on to its clients verbatim.
/// Each protocol parses a <see cref="PublishRefusal"/> from them, and words its own answer.
/// </summary>
public static class Refusals
{
    public const string LeadershipLost = "leadership lost while committing log";
    public const string AccountFull = "resource limits exceeded for account";
    public const string ServerFull = "insufficient resources";
    public const string DiskNearlyFull = "no space left for messages on the server's disk";
    public const string ChannelEnded = "stan: channel is being deleted";
    public const string Mirror = "channel is a copy of another server's and takes no messages before the mirror is finished";
    public const string Restoring = "stream is being restored";
    public const string NoDelays = "delayed messages need a channel that is a stream with allow_msg_schedules and retention by limits";
    public const string Stopped = "stream has stopped after a fault of the server";
    public const string OutOfTurn = "an earlier message of its device may not be stored";
    public const string TooManyChannels = "too many channels";

    // Only sessions and subscriptions are refused in the following ways, and only NATS Streaming has those.
    public const string TooManySubscriptions = "too many subscriptions per channel";
    public const string DuplicateDurable = "stan: duplicate durable registration";
    public const string DurableQueueName = "stan: durable name of a durable queue subscriber can't contain the character ':'";
    public const string InvalidSubscription = "stan: invalid subscription";
    public const string ClientAlreadyRegistered = "stan: clientID already registered";
    public const string UnknownClient = "stan: unknown clientID";
    public const string UnknownChannel = "stan: unknown channel";

    /// <summary>The missing letter is part of the format.</summary>
    public static string CaseClash(string name, string existing) =>
        $"rejecting channel \"{ChannelKey.Parse(name).Name}\" because channel \"{ChannelKey.Parse(existing).Name}\" alreay exists "
        + "(different cases not allowed)";

    /// <summary>Parses why a whole batch was refused. The verdict's detail is the original text.</summary>
    public static PublishVerdict Read(string error) => new(Place: 0, Detail: error, Reason: error switch
    {
        LeadershipLost => PublishRefusal.LeadershipLost,
        AccountFull => PublishRefusal.AccountFull,
        DiskNearlyFull => PublishRefusal.DiskNearlyFull,
        ChannelEnded => PublishRefusal.ChannelEnded,
        Mirror => PublishRefusal.Mirror,
        Restoring => PublishRefusal.Restoring,
        TooManyChannels => PublishRefusal.TooManyChannels,
        _ => PublishRefusal.Other,
    });
}
