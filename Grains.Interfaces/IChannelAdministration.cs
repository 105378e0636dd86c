using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// Operator actions on channels. They go through this process's current silo, and run on the channel's leader. Actions are idempotent. With <c>dryRun</c>
/// nothing is changed, and the answer says what would have happened.
/// </summary>
public interface IChannelAdministration
{
    /// <summary>A page of the channels that match a pattern, sorted ordinally by name, with their subscriptions.</summary>
    Task<StatsPage<ChannelStats>> ListAsync(string pattern, int offset, int limit);

    /// <summary>The figures of all channels and streams, with one call for each server.</summary>
    Task<Census> CountAsync();

    /// <summary>Creates a channel, within <c>max_channels</c>; the name must be one that clients may use.</summary>
    Task<AdminResult> CreateAsync(string channel, bool dryRun);

    /// <summary>
    /// Removes messages that exist at the time of the call: those below <paramref name="before"/>, all but the newest <paramref name="keep"/>, or all.
    /// </summary>
    Task<AdminResult> PurgeAsync(string channel, ulong? before, ulong? keep, bool dryRun);

    /// <summary>Publishes a message to an existing channel, as a client would.</summary>
    Task<AdminResult> PublishAsync(string channel, ReadOnlyMemory<byte> payload, bool dryRun);

    /// <summary>Deletes one message from a channel, so that it is no longer delivered.</summary>
    Task<AdminResult> DeleteMessageAsync(string channel, ulong sequence, bool dryRun);

    /// <summary>Deletes a channel with its messages and durables. Needs <paramref name="force"/> if clients are subscribed.</summary>
    Task<AdminResult> DeleteAsync(string channel, bool force, bool dryRun);

    /// <summary>Moves a durable's position back or forward. Its clients need not do anything.</summary>
    Task<AdminResult> MoveDurableAsync(string channel, DurableKey durable, DurablePosition position, bool dryRun);

    /// <summary>Deletes a durable with its position. Needs <paramref name="force"/> if clients are subscribed to it.</summary>
    Task<AdminResult> DeleteDurableAsync(string channel, DurableKey durable, bool force, bool dryRun);
}

/// <summary>Access to the messages of channels for the operator.</summary>
public interface IMessageAdministration
{
    /// <summary>A page of a channel's messages; null if there is no such channel.</summary>
    Task<MessagePage?> ReadAsync(string channel, MessageSelection selection);

    /// <summary>The key of a stream's channel; null if there is no such stream.</summary>
    Task<string?> FindChannelAsync(string stream);

    /// <summary>The sequences of a consumer's dead letters that were sent again, and stay until their messages are finished.</summary>
    Task<IReadOnlyCollection<ulong>> FindResentLettersAsync(string stream, string consumer);

    /// <summary>
    /// Sends a dead letter in a channel to its consumer again or, if it is dropped, lets its key go on. <paramref name="mayDelete"/> says whether the letter's
    /// stream allows deletes.
    /// </summary>
    Task<LetterSettlement> SettleDeadLetterAsync(string stream, string consumer, string channel, ulong sequence, bool isDropped, bool mayDelete);
}

/// <summary>JetStream for the operator, who acts as a client of the account would. A server without JetStream has no such service.</summary>
public interface IStreamAdministration
{
    /// <summary>Sends a request to a subject below <c>$JS.API</c>, such as <c>STREAM.INFO.ORDERS</c>, and returns the JSON of the answer.</summary>
    /// <remarks>A request that is made for a user with restrictions comes with the user's grant.</remarks>
    Task<byte[]> RequestAsync(string account, string subject, byte[] body, PublishGrant? grant = null);

    /// <summary>Answers a request that creates or updates a stream or consumer with the error that it would get, if any. Changes nothing.</summary>
    Task<byte[]> CheckAsync(string account, string subject, byte[] body, PublishGrant? grant = null);

    /// <summary>Publishes a message, and returns the JSON of the stream's ack; null if none came in time.</summary>
    Task<byte[]?> PublishAsync(string account, string subject, ReadOnlyMemory<byte> headers, ReadOnlyMemory<byte> payload);

    /// <summary>The streams of all clusters that share this JetStream; empty outside a super-cluster.</summary>
    IReadOnlyList<StreamHome> ListHomes();
}

/// <summary>The result of sending a dead letter again, or of dropping it.</summary>
/// <param name="Refusal">Why that cannot be done; null if it is done.</param>
/// <param name="IsDeletedLater">Whether the consumer deletes the letter when its message is finished. If not, the letter is no longer needed.</param>
public sealed record LetterSettlement(string? Refusal, bool IsDeletedLater = false);
