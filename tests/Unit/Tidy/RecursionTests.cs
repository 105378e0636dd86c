using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>
/// A stack overflow cannot be caught, and one while a log is applied ends the server at every start. So no recursion goes as deep as a client, a peer or a file
/// chooses. Write a loop, or add the method here with what bounds it.
/// </summary>
public sealed class RecursionTests
{
    /// <summary>For each bound, one method of every cycle that has it.</summary>
    private static readonly Dictionary<string, string> Bounds = new(StringComparer.Ordinal)
    {
        ["The second call has an argument or a state that takes another branch."] = """
            ApiAnswer.Refuse ApiCounts.Count ChannelLogReader.TryNext ChannelPublisher.AnswerLate ChannelPublishers.TryAddAlone ConsumerReplay.Acknowledge
            GoDuration.Format ImportCaptures.Replace MessageDispatcher.RelayTraced MessageLookup.SequenceOfAsync MessageResend.AddressAsync
            ObjectAdministration.OpenAsync ReplicaAdvisories.In RequestBodies.CheckValues StanConnection.WhenAcksDeliveredAsync StreamingConnection.SendTouched
            WinnerTree.Grow
            """,
        ["Each call removes one of three kinds of headers."] = "StreamPublisher.Take",
        ["The call comes from a timer or a queue, or after a wait for another thread, so it has a new stack."] = """
            ChannelConsumers.EndAbandonedAsync ChannelPublisher.Follow ClientGrain.HeartbeatAsync ConsumerRequests.PauseAsync ConsumerRequests.PutAsync
            LimitedUsers.Forget RecentlyUsed.Sweep ReplicaHost.FollowLevel RouteDialer.RunAsync SiloDeliveries.BeginIfLed StreamRequests.UpdateMovingAsync
            Session.SaveSoon StreamRemovals.RemoveDone SubscriptionDelivery.LetFollow TimerTurns.PostTurn
            """,
        ["A flag keeps each task of a delivery from being started again while it runs."] = "DeliveryPump.Pump",
        ["A job that connects has a supervisor for its copies, and those have none."] = "JobSupervisor.RunAsync",
        ["The call goes to the base class, and not to the override."] = "StreamFeeds.ExecuteAsync",
        ["A socket takes less than it was given only when it is about to fail."] = "SystemSocket.SendAllAsync",
        ["A publisher has at most MaxClosedBatches waiting."] = "ChannelPublisher.AwaitAnswerAsync",
        ["The parts double in length, so there are at most 64."] =
            "MessageIds.Follow MessageIds.ForgetBefore MessageIds.ForgetOldest MessageIds.TryFind MessageIds.get_Count MessageIds.get_FirstSequence",
        ["The reader has a MaxDepth."] = "BoltFile.Walk ConfigParser.Include HostLayers.ToMap MessagePackReader.SkipMany",
        [".NET parses JSON to a depth of 64."] = "ConfigChanges.Show GrainStateSerializer.WritePlain StreamTables.Cell",
        ["It follows types, options, commands or constants of this program."] = """
            CommandLineArguments.Set IOptionNames.get_All OptionDifference.AreSame ReloadPlan.NameInLog ScalarConverter.Power SchemaReader.FindKeys
            UnknownFields.Find UsageErrors.OptionsOf
            """,
        ["The system limits the length of a path, and the links in it."] = "DirectoryFolder.Make RunningNatsServer.RealPathOf SiloStore.MeasureFiles",
    };

    [Fact]
    public void EveryRecursion_HasABound()
    {
        var cycles = new CallGraph(Directory.GetFiles(AppContext.BaseDirectory, "*.dll").Where(IsOfProgram)).FindCycles();
        var bounded = Bounds.Values.SelectMany(static methods => methods.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)).ToList();

        var problems = cycles.Where(cycle => !cycle.Any(bounded.Contains)).Select(static cycle => $"No bound is named for {string.Join(", ", cycle)}.")
            .Concat(bounded.Except(cycles.SelectMany(static cycle => cycle)).Select(static method => $"{method} does not call itself.")).ToList();
        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    private static bool IsOfProgram(string file) =>
        Path.GetFileName(file) is var name && (name == "bayou.dll" || ProjectTests.Program.Any(project => name == $"Bayou.{project}.dll"));
}
