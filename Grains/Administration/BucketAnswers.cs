using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Administration;

/// <summary>Answers to an operator for changes of keys. Pure.</summary>
internal static class BucketAnswers
{
    public static AdminResult Refused(string reason) => new() { Outcome = AdminOutcome.Refused, Message = reason };

    /// <param name="stream">The stream of the bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="isDeletion">Whether it was deleted.</param>
    /// <param name="revision">The key's new revision; null in a dry run.</param>
    public static AdminResult Changed(StreamSettings stream, string key, bool isDeletion, ulong? revision) => new()
    {
        Outcome = AdminOutcome.Done,
        Message = isDeletion
            ? $"{(revision is null ? $"This would delete key {key}" : $"Key {key} is deleted")}. Earlier values stay as long as its bucket keeps them."
            : revision is null ? $"Key {key} gets this value."
            : $"Key {key} has revision {revision}.",
        Effect = new ChannelEffect { Channel = stream.Channel, LastSeq = revision },
    };

    public static AdminResult ChangedMeanwhile(string key, ulong revision, ulong current) => Refused(
        current == 0 ? $"Key {key} is gone; it had revision {revision}."
        : revision == 0 ? $"Key {key} exists already, with revision {current}."
        : $"Key {key} was changed meanwhile: it has revision {current}, no longer {revision}. Nothing was overwritten.");

    public static AdminResult NotStored(string bucket, in PublishResult result) => Refused(
        $"Bucket {bucket} does not take it: " + (result.Error ?? result.Verdicts?[0].Reason switch
        {
            PublishRefusal.Sealed => "it is sealed",
            _ => "it is full",
        }) + ".");
}
