using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Shared.Transforms;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>Rules for a stream's settings for TTLs, markers, schedules, counters and batches. The errors are in nats-server's words.</summary>
internal static class FeatureRules
{
    private const string CounterWithTtl = "counter stream cannot use message TTLs";

    /// <summary>Turns on the settings that markers and schedules need.</summary>
    public static StreamConfig WithNeeds(StreamConfig config) => config.MarkerTtl <= TimeSpan.Zero && !config.AllowSchedules ? config : config with
    {
        AllowTtl = config.AllowTtl || config.MarkerTtl > TimeSpan.Zero,
        AllowRollup = true,
        DenyPurge = config.DenyPurge && config.AllowRollup,
    };

    /// <summary>Finds settings that exclude each other. A pedantic request must have what <see cref="WithNeeds"/> would turn on.</summary>
    public static string? FindConflict(StreamConfig requested) => requested switch
    {
        { DenyPurge: true, AllowRollup: true } => "roll-ups require the purge permission",
        { IsCounter: true, Discard: DiscardPolicy.New } => "counter stream cannot use discard new",
        { IsCounter: true, AllowTtl: true } => CounterWithTtl,
        { IsCounter: true, AllowSchedules: true } => "counter stream cannot use message schedules",
        { IsCounter: true, Retention: not RetentionPolicy.Limits } => "counter stream can only use limits retention",
        { DiscardNewPerSubject: true, Discard: DiscardPolicy.Old } => "discard new per subject requires discard new policy to be set",
        { DiscardNewPerSubject: true, MaxMessagesPerSubject: <= 0 } => "discard new per subject requires max msgs per subject > 0",
        { MarkerTtl.Ticks: < 0 } => "subject delete marker TTL must not be negative",
        { MarkerTtl.TotalSeconds: > 0 and < 1 } => "subject delete marker TTL must be at least 1 second",
        { Pedantic: true, MarkerTtl.Ticks: > 0, AllowTtl: false } => "subject delete marker cannot be set if message TTLs are disabled",
        { Pedantic: true, MarkerTtl.Ticks: > 0, AllowRollup: false } => "subject delete marker cannot be set if roll-ups are disabled",
        { AllowSchedules: true, Discard: DiscardPolicy.New } => "message scheduling cannot use discard new",
        { Pedantic: true, AllowSchedules: true, AllowRollup: false } => "message scheduling cannot be set if roll-ups are disabled",
        { PersistMode: not null, Storage: not StorageType.File } => "async persist mode is only supported on file storage",
        { PersistMode: not null, Replicas: > 1 } => "async persist mode is not supported on replicated streams",
        { PersistMode: not null, AllowAtomic: true } => "async persist mode is not supported with atomic batch publish",
        { IsCounter: true, MarkerTtl.Ticks: > 0 } => CounterWithTtl,
        _ => null,
    };

    public static string? FindForbiddenChange(StreamConfig current, StreamConfig changed) => changed switch
    {
        { AllowTtl: false } when current.AllowTtl => "message TTL status can not be disabled",
        _ when changed.IsCounter != current.IsCounter => "stream configuration update can not change message counter setting",
        { AllowSchedules: false } when current.AllowSchedules => "message schedules can not be disabled",
        _ when changed.PersistMode != current.PersistMode => "stream configuration update can not change persist mode",
        _ => null,
    };

    /// <summary>Gives a configuration that an earlier version stored the features that a client asks for: that version dropped them without a word.</summary>
    public static StreamConfig WithFeaturesOf(StreamConfig stored, StreamConfig requested) => WithNeeds(stored with
    {
        AllowTtl = requested.AllowTtl,
        MarkerTtl = requested.MarkerTtl,
        IsCounter = requested.IsCounter,
        AllowAtomic = requested.AllowAtomic,
        AllowSchedules = requested.AllowSchedules,
        PersistMode = requested.PersistMode,
        AllowBatched = requested.AllowBatched,
    });

    /// <summary>Whether a leader below <see cref="Grains.Interfaces.FormatLevels.CurrentJetStream"/> would get a valid configuration wrong.</summary>
    public static bool NeedsCurrentLevel(StreamConfig config)
    {
        var origins = config.Origins;
        var mappings = origins.SelectMany(static origin => origin.ToSource().Mappings)
            .Append(new(config.SubjectTransform?.Source ?? "", config.SubjectTransform?.Destination ?? ""))
            .Append(new(config.Republish?.Source ?? "", config.Republish?.Destination ?? ""));
        return config.AllowTtl || config.AllowSchedules || config.IsCounter || config.AllowAtomic || origins.Any(static origin => origin.Consumer is not null)
            || mappings.Any(static mapping => mapping.Destination.Length > 0 && SubjectTransform.Of(mapping).IsRecent);
    }
}
