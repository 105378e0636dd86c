using Bayou.Grains.Interfaces;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Reloading;
using Bayou.Hosting.Stores;
using Bayou.Records;
using Bayou.Replication.Formation;
using Bayou.Replication.Peers;
using Bayou.Silo.StoreCommands;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

public sealed class StoreChoiceTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public enum Held
    {
        Nothing,
        EmptyStore,
        EmptyStoreAfterThisRelease,
        Damage,
        Data,
        DataAfterThisRelease,
        DataOfATakeover,
        DataMadeByThisRelease,
        NatsStreams,
    }

    private string Named => _directory.File("named");

    private string Former => _directory.File("former");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void StoreInMemory_BesideADirectoryForStreams_FailsTheTestAndWarnsAtAStart()
    {
        const string Complaint = "streams are not kept in d";
        Assert.Contains(Complaint, Assert.Single(Errors(LoadText("jetstream { store_dir: d }", "-st", "memory", "-t"))), StringComparison.Ordinal);
        Assert.Contains(Complaint, Assert.Single(LoadText("jetstream { store_dir: d }", "-st", "memory").Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("jetstream { store_dir: d }", "d", "bayou-data")]
    [InlineData("jetstream { store_dir: d }, streaming { dir: bayou-data }", "bayou-data", "d")]
    [InlineData("jetstream { store_dir: d }, dir: bayou-data", "bayou-data", "d")]
    [InlineData("jetstream { store_dir: d }, streaming { dir: e }", "e", null)]
    [InlineData("jetstream { store_dir: d }, streaming { store: memory }", "d", null)]
    public void Configuration_NamesTheDirectory_WhateverTheWorkingFolderHas(string text, string directory, string? former)
    {
        var loaded = ServerConfiguration.Load(["-c", ConfFile], With((ConfFile, text)) with { HasDirectory = static _ => true });
        Assert.Equal((directory, former), (Valid(loaded).Streaming.Directory, loaded.FormerDirectory));
    }

    [Theory]
    [InlineData("streaming: false", "", true)]
    [InlineData("streaming: true", "", false)]
    [InlineData("streaming: false", "-js", false)]
    [InlineData("streaming: false", "-dir bayou-data", false)]
    [InlineData("streaming: false", "-store file", false)]
    [InlineData("streaming: false, jetstream { enabled: false, store_dir: d }", "", false)]
    public void Directory_IsDoneWithout_OnlyIfNoClientCanStoreAndNoneIsNamed(string text, string flags, bool isInMemory) => Assert.Equal(
        isInMemory ? StoreKind.Memory : StoreKind.File, Options(text, flags.Split(' ', StringSplitOptions.RemoveEmptyEntries)).Streaming.Store);

    [Fact]
    public void ReloadThatTurnsJetStreamOn_IsRefusedOnAServerWithoutADirectory() =>
        Assert.NotNull(ReloadPlan.Of(Options("streaming: false"), Options("streaming: false, jetstream: on")).Refusal);

    [Theory]
    [InlineData(Held.Data, Held.EmptyStore, false, null)]
    [InlineData(Held.Nothing, Held.EmptyStore, false, null)]
    [InlineData(Held.Nothing, Held.Data, true, "To move the data")]
    [InlineData(Held.EmptyStore, Held.Data, true, "To move the data")]
    [InlineData(Held.NatsStreams, Held.DataOfATakeover, true, "To move the data")]
    [InlineData(Held.EmptyStoreAfterThisRelease, Held.EmptyStore, false, null)]
    [InlineData(Held.DataAfterThisRelease, Held.Data, false, "is not used")]
    public void FormerDirectory_IsUsedOnlyIfItAloneHasTheServersData(Held named, Held former, bool isUsed, string? warning)
    {
        var settled = Settle(named, former);
        Assert.Equal(isUsed ? Former : Named, settled.Options!.Streaming.Directory);
        Assert.Equal(warning is null ? 0 : 1, settled.Warnings.Count);
        Assert.All(settled.Warnings, line => Assert.Contains(warning!, line, StringComparison.Ordinal));
        Assert.DoesNotContain(settled.Warnings, static line => line.Contains("Remove it", StringComparison.Ordinal));
    }

    [Fact]
    public void DataInBoth_IsRefusedWithBothNames()
    {
        var refusal = Assert.Throws<IOException>(() => Settle(Held.Data, Held.Data));
        Assert.StartsWith($"Both {Named}, which store_dir names, and {Former} have data", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>A copy that is made while the server runs has its identity, number of starts and notes, and may lack any number of messages.</summary>
    [Theory]
    [InlineData(Held.Data)]
    [InlineData(Held.DataAfterThisRelease)]
    public void CopyOfTheFormerDirectory_IsRefused(Held held)
    {
        Fill(Former, held);
        foreach (var file in Directory.GetFiles(Former, "*", SearchOption.AllDirectories).Where(static file => Path.GetFileName(file) != "BALLAST"))
        {
            var copy = new FileInfo(Path.Combine(Named, Path.GetRelativePath(Former, file)));
            copy.Directory!.Create();
            File.Copy(file, copy.FullName);
        }

        Assert.StartsWith("Both ", Assert.Throws<IOException>(() => StoreChoice.Settle(Load())).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Held.NatsStreams, Held.Data)]
    [InlineData(Held.NatsStreams, Held.Damage)]
    [InlineData(Held.EmptyStoreAfterThisRelease, Held.Data)]
    [InlineData(Held.Nothing, Held.DataMadeByThisRelease)]
    public void DataInTheFormerDirectory_IsNeverPassedOverForOtherDataOrNone(Held named, Held former)
    {
        var refusal = Assert.Throws<IOException>(() => Settle(named, former));
        Assert.Contains(Named, refusal.Message, StringComparison.Ordinal);
        Assert.Contains($"-dir {Former}", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("named", Held.DataAfterThisRelease)]
    [InlineData("named", Held.Damage)]
    [InlineData("./former/", Held.DataAfterThisRelease)]
    public void OtherNameOfTheFormerDirectory_LeavesNothingToChoose(string name, Held held)
    {
        Fill(Former, held);
        Directory.CreateSymbolicLink(Named, Former);
        var loaded = LoadArguments("-js", "-sd", _directory.File(name)) with { FormerDirectory = Former };
        Assert.Same(loaded, StoreChoice.Settle(loaded));
    }

    [Fact]
    public void DataInAStoreDirThatIsPassedOver_IsWarnedOf()
    {
        Fill(Named, Held.Data);
        Fill(Former, Held.Data);
        var settled = StoreChoice.Settle(LoadArguments("-js", "-sd", Former, "-dir", Named) with { FormerDirectory = Former });
        Assert.Equal(Named, settled.Options!.Streaming.Directory);
        Assert.Contains($"{Former} is not used", Assert.Single(settled.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a", true)]
    [InlineData("alone", false)]
    public void StoreWithoutChannels_IsKeptIfItIsAMemberOfAStreamingCluster(string founder, bool isUsed)
    {
        Fill(Former, Held.EmptyStore);
        using (var store = SiloStore.Open(new RealDisk(Former), new StorageOptions(), static _ => { }))
        {
            store.JoinCluster(ClusterFormation.ClusterOf([new PeerIdentity(founder, store.Identity.Silo)]));
        }

        var loaded = Load();
        var settled = StoreChoice.Settle(loaded with { Options = loaded.Options! with { Peers = new PeerOptions { NodeId = "a" } } });
        Assert.Equal(isUsed ? Former : Named, settled.Options!.Streaming.Directory);
    }

    [Fact]
    public void MemberThatRunsBesideOldStreamsOfNatsServer_PassesTheTestOfItsConfiguration()
    {
        Fill(Named, Held.NatsStreams);
        Fill(Former, Held.Data);
        using var running = new RealDisk(Former);
        var loaded = Load();
        var warnings = StoreChoice.Rehearse(loaded with { Options = loaded.Options! with { Peers = new PeerOptions { NodeId = "a" } } });
        Assert.Contains(warnings, static warning => warning.Contains("The server goes on there", StringComparison.Ordinal));
    }

    [Fact]
    public void TestOfTheConfiguration_NamesAStoreOfNatsStreaming()
    {
        File.WriteAllBytes(Path.Combine(Directory.CreateDirectory(Named).FullName, "server.dat"), []);
        Assert.Contains(StoreChoice.Rehearse(LoadArguments("-dir", Named)), static warning => warning.Contains("bayou import", StringComparison.Ordinal));
    }

    [Fact]
    public async Task ServerThatCannotBeBuilt_LeavesNoStore()
    {
        var loaded = LoadArguments("-dir", Path.Combine(Named, "a", "b"));
        var broken = new ServerFeature("Broken", static (_, _) => throw new NotSupportedException());
        await using var server = new BayouServer(loaded.Options!, loaded, NullLoggerFactory.Instance, [broken]);
        await Assert.ThrowsAsync<NotSupportedException>(() => server.StartAsync(TestContext.Current.CancellationToken));
        Assert.False(Directory.Exists(Named));
    }

    /// <summary>A server that has lent its files to a takeover has a note of that, and no store yet.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task StoreThatCannotBeOpened_LeavesTheDirectoryAsItWas(bool isOfLender)
    {
        string[] names = isOfLender ? ["CHECKPOINT.a", "TAKEOVER"] : ["CHECKPOINT.a"];
        Array.ForEach(names, name => File.WriteAllText(Path.Combine(Directory.CreateDirectory(Named).FullName, name), "from before"));
        var loaded = LoadArguments("-dir", Named);
        await using var server = new BayouServer(loaded.Options!, loaded, NullLoggerFactory.Instance, []);
        await Assert.ThrowsAsync<StorageCorruptException>(() => server.StartAsync(TestContext.Current.CancellationToken));
        Assert.Equal(names, Directory.GetFileSystemEntries(Named).Select(Path.GetFileName).Order());
    }

    /// <summary>The folder that a mount covers stays when the mount is lost.</summary>
    [Fact]
    public async Task EmptyFolderInPlaceOfASharedStore_IsNotFreeForAStandby()
    {
        Directory.CreateDirectory(Named);
        var place = new DirectoryLocation(Valid(LoadArguments("-dir", Named)), FileBudget.Of(0));

        Assert.False(await place.IsFreeAsync(TestContext.Current.CancellationToken));
        Assert.Empty(Directory.GetFileSystemEntries(Named));

        new RealDisk(Named).Dispose();
        Assert.True(await place.IsFreeAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task NewStore_IsNotMadeBesideTheVolumeOfNatsServer_UnlessItsDirectoryIsNamed()
    {
        var inner = Path.Combine(Directory.CreateDirectory(Named).FullName, "jetstream");
        Directory.CreateSymbolicLink(inner, Directory.CreateDirectory(_directory.File("volume")).FullName);

        var refusal = Assert.Throws<IOException>(() => StoreChoice.Rehearse(LoadArguments("-js", "-sd", Named)));

        Assert.Contains("is a volume of its own", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => StoreCommand.ChooseStoreAsync(LoadArguments("-js", "-sd", Named), TextWriter.Null));
        Assert.NotNull(await StoreCommand.ChooseStoreAsync(LoadArguments("-js", "-sd", Named), TextWriter.Null, isDryRun: true));
        Assert.Empty(StoreChoice.Rehearse(LoadArguments("-js", "-sd", Named, "-dir", Path.Combine(inner, "bayou"))));
        Assert.Empty(StoreChoice.Rehearse(LoadArguments("-js", "-sd", Named, "-dir", Named)));
    }

    [Fact]
    public void Reload_StaysInTheChosenDirectory()
    {
        var chosen = Settle(Held.Nothing, Held.Data).Options!;
        Assert.Equal(Former, StoreChoice.KeepOnReload(Load, Load().Options!, chosen)().Options!.Streaming.Directory);
    }

    private static void Fill(string directory, Held held)
    {
        if (held == Held.NatsStreams)
        {
            File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(directory, "jetstream/$G/streams/S")).FullName, "meta.inf"), "{}");
        }
        else if (held == Held.Damage)
        {
            File.WriteAllText(Path.Combine(Directory.CreateDirectory(directory).FullName, "IDENT.a"), "");
        }
        else if (held != Held.Nothing)
        {
            var group = held is Held.EmptyStore or Held.EmptyStoreAfterThisRelease ? GroupId.Metadata : new GroupId(1);
            using var store = SiloStore.Open(new RealDisk(directory), new StorageOptions(), static _ => { });
            store.Append(new JournalWrite { Group = group, GroupCreated = true, HardState = new StoredHardState(1, 0, 0) });
            store.Pump();
        }

        if (held is Held.DataAfterThisRelease or Held.EmptyStoreAfterThisRelease)
        {
            ChoiceNote.Write(directory);
        }
        else if (held == Held.DataMadeByThisRelease)
        {
            CreationNote.Write(directory);
        }
        else if (held == Held.DataOfATakeover)
        {
            File.WriteAllText(Path.Combine(directory, "TAKEOVER"), "");
        }
    }

    private LoadResult Load() => LoadArguments("-js", "-sd", Named) with { FormerDirectory = Former };

    private LoadResult Settle(Held named, Held former)
    {
        Fill(Named, named);
        Fill(Former, former);
        return StoreChoice.Settle(Load());
    }
}
