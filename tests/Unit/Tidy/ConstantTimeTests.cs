using System.Text.RegularExpressions;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>
/// Code that calls other servers takes its times from <c>CallTimes</c>, so that the settings reach them and worlds vary them. A time stays a constant only if
/// it is of a kind that <c>docs/internals/calls.md</c> lists.
/// </summary>
public sealed partial class ConstantTimeTests
{
    private static readonly string[] Callers =
        ["Grains/", "Grains.Shared/", "Gateway/Channels/", "Gateway/JetStream/", "Gateway/Mqtt/", "Gateway/Pages/", "Gateway/Stan/"];

    /// <summary>The constants of each kind, by file and name. A file alone stands for a time without a name.</summary>
    private static readonly Dictionary<string, string> Kinds = new(StringComparer.Ordinal)
    {
        ["set by a protocol, or copied from nats-server"] = """
            ClientGrain.DuplicateCheckTimeout ConsumerCleanupJob.SuccessorTime ConsumerRules.AckHeartbeat
            ConsumerRules.DefaultInactiveThreshold ConsumerRules.DefaultPinTimeout ConsumerRules.ShortestExpiry ConsumerRules.ShortestHeartbeat
            DurableHandover.Timeout ExternalReader.FirstTimeout ExternalReader.LongestTimeout ExternalReader.Spacing LiveChannelMigration.PingInterval
            MqttConnection.ConnectTimeout MqttConnection.LongestUnread MqttConnection.Patience
            OldOrigins.RetryTime OwnWindow Partition.Timeout PartitionCheck.Pause PullRequest PushSession.Heartbeat PushSession.InactiveThreshold
            CopyComparison.MaxAttachTime OldProgress.Timeout
            RemoteApi.Timeout ReplicaAdvisories.Interval SessionRequests.LongestLookup SettingsCodec.NoRedelivery StanGateway.DiscoveryTimeout
            StreamRules.DefaultDuplicateWindow StreamRules.ShortestTime StreamSnapshots.SubscriptionTimeout StreamSnapshots.Timeout
            """,
        ["parts of the five seconds that clients wait"] = """
            Arrival.ShortRound ChannelGrain.RestTime ChannelGrain.RestTimeout ChannelTrims.LimitTimeout DirectReads.MirrorTimeout HandoverQueue.Limit
            JetStreamApi.ForwardTimeout JetStreamGateway.StartWait ListExchange.AnnounceTimeout MergedLists.Timeout MoveJob.FirstHold MoveJob.LongestHold
            NameClaims.AnswerTimeout NameClaims.LongestContest PullQueues.InfoPatience PullQueues.SharesFailureAfter StreamRequests.ListTimeout
            SuperCluster.Introduction
            """,
        ["agreed between two servers"] = """
            BackupPins.IdleTimeout BackupPins.LongestLife ChannelGrain.WatchTime ClaimsGrain.Life DirectoryGrain.WatchTime Forwarder.Remembered
            GatewayDirectory.Lease GatewayRegistration.RenewInterval MoveJob.StayTime MqttStreams.DuplicateWindow PageGrain.Life
            PublishAdmission.ProducerSilence StoredLists.WatchTimeout StreamCatalog.WatchTimeout StreamsGrain StreamsGrain.WatchTime
            SubscriptionDelivery.StartTimeout SubscriptionLink.RelayTimeout
            """,
        ["how long a client is held or waited for"] = """
            BackupAdministration.SearchTime BackupAdministration.ShortSearchTime BackupPins.LongestPause BackupPins.PublishersTurn
            ChannelConsumers.InterestPause ChannelConsumers.InterestTimeout ChannelConsumers.WatchTime ChannelPublisher.LongestClusterHold
            ClientAnswer.LongestPause ConsumerReceivers.FirstLook ConsumerReceivers.LongestAbsence ConsumerReceivers.LongestLook
            DeadLetterEndpoints.LongestWork DirectGets.LongestWait HomeCalls.LongestHold JetStreamReceivers.LongestWait LiveStreamMigrationFinish.CatchUpTime
            LiveStreamMigrationFinish.QuietTime MqttConnection.LongestLeft PublishBacklog.Timeout RestoreAdministration.TimeLimit
            StanDeliveries.LongestWait StreamRestores.TimeLimit StreamingConnection.Silence SubscriptionPlan.FirstPark SubscriptionPlan.LongestPark
            MessageLog.BusyPause PassedPulls.Grace
            """,
        ["limits of an orderly stop"] = """
            LeaderJobs.StopTime SiloDeliveries.EndTimeout
            """,
        ["Raft's ticks and the detection of failures"] = """
            ClusterAdministration.LostAfter DeathWatch.Interval LinkedSilo.GiveUpAfter LinkedSilo.LongestMistrust LinkedSilo.LongestSilence
            LinkedSilo.ProbeAfter LinkedSilo.TickInterval ReplicaHost.HearingTime
            """,
        ["waits for what crosses a slow connection"] = """
            Forwarder.AckWait Forwarder.LongestSearch Forwarder.Pause Forwarder.UnwantedTime HubMessages.DeliveryTime HubSearch.Quick ListExchange.ListTimeout
            HubRequests.LateTime OtherHomes.Timeout OutboxQueue.OfferPause RefusedMessages.Patience RefusedMessages.ProbePause RefusedMessages.RoundTime
            DeletedCopyJob.LongestWait RivalStreams.SilenceTime HubAbsence.Limit HubAbsence.LongestStep
            """,
        ["no call between servers"] = """
            AccountCopies.Pause AccountStreams.ViewLife BackupMoment.AbsenceCheckInterval BackupPins.CheckInterval ChannelCensus.LongestRest
            ChannelCompaction.CompactionPause CompactionRun.Pause ConsumerDelivery.HandOverPause ConsumerDelivery.TidyPause ConsumerRequests.ConfigLife
            DeadLetters.ReportPause DeliveryDelay.RepairPause FormationDriver.DismissalPause HandoverQueue.Interval JetStreamMetrics.ShortestBlock
            JournalRest.Period LiveStreamMigrationFinish.Pause MessageComparison.Pause MirrorChecks.Life MqttGateway.Pause ProgressReporter.Delay
            ProgressReporter.RemovalDelay PublishBacklog.WarningInterval QuotaTrackers.Interval ReplicaHost.LateReportPause ReplicaHost.SealDelay
            Session.SaveDelay StreamSnapshots.Pause StreamTimers.RetryPause SuperCluster.Interval Sweeper.PurgeTime TimerTurns.ExpiryGrace
            PublishAdmission.RefusalMemory ReplicaReader.SetAsideMemory TimerTurns.LongestSleep Troubles.UsualBackupAge UpstreamFeed.AheadMargin
            PassedPulls.RoutinePause PassedPulls.Tick Sweeper.Interval
            ExpectedSubscribers.LongestPause ExpectedSubscribers.Patience WildcardSubscribers.LongestRest WildcardSubscribers.ShortestRest
            """,
    };

    [Fact]
    public void EveryTime_FollowsTheSettings_OrIsOfAKindThatStaysConstant()
    {
        var found = (
            from path in SourceTree.Files(".cs")
            where Array.Exists(Callers, folder => path.StartsWith(folder, StringComparison.Ordinal))
            from time in Constant().Matches(SourceTree.Read(path))
            select $"{Path.GetFileName(path).Split('.')[0]}.{time.Groups["name"].Value}".TrimEnd('.')).ToList();
        var listed = Kinds.Values.SelectMany(static names => names.Split(' ', '\n')).ToList();

        var problems = found.Except(listed).Select(static name => $"{name} is a constant. Derive it from CallTimes, or list it under its kind.")
            .Concat(listed.Except(found).Select(static name => $"{name} is no constant.")).ToList();
        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    [Fact]
    public void EveryKind_IsInTheManual() =>
        Assert.All(Kinds.Keys, static kind => Assert.Contains($"| {kind} |", SourceTree.Read("docs/internals/calls.md"), StringComparison.Ordinal));

    [GeneratedRegex(@"(\b(?<name>\w+) (\{ get; \} )?=>? )?TimeSpan\.From\w+\([\d_.]+\)", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex Constant();
}
