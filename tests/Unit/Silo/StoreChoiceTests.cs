using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.TestKit;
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
        Data,
        DataAfterThisRelease,
        DataOfATakeover,
        NatsStreams,
    }

    private string Named => _directory.File("named");

    private string Former => _directory.File("former");

    public void Dispose() => _directory.Dispose();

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
    [InlineData(Held.Data, Held.EmptyStore, false, null)]
    [InlineData(Held.Nothing, Held.EmptyStore, false, null)]
    [InlineData(Held.Nothing, Held.Data, true, "To move the data")]
    [InlineData(Held.EmptyStore, Held.Data, true, "To move the data")]
    [InlineData(Held.NatsStreams, Held.DataOfATakeover, true, "To move the data")]
    [InlineData(Held.NatsStreams, Held.Data, false, "is not used")]
    [InlineData(Held.DataAfterThisRelease, Held.Data, false, "is not used")]
    public void FormerDirectory_IsUsedOnlyIfItAloneHasTheServersData(Held named, Held former, bool isUsed, string? warning)
    {
        var settled = Settle(named, former);
        Assert.Equal(isUsed ? Former : Named, settled.Options!.Streaming.Directory);
        Assert.Equal(warning is null ? 0 : 1, settled.Warnings.Count);
        Assert.All(settled.Warnings, line => Assert.Contains(warning!, line, StringComparison.Ordinal));
    }

    [Fact]
    public void DataInBoth_IsRefusedWithBothNames()
    {
        var refusal = Assert.Throws<IOException>(() => Settle(Held.Data, Held.Data));
        Assert.StartsWith($"Both {Named}, which store_dir names, and {Former} have data", refusal.Message, StringComparison.Ordinal);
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
        else if (held != Held.Nothing)
        {
            var group = held == Held.EmptyStore ? GroupId.Metadata : new GroupId(1);
            using var store = SiloStore.Open(new RealDisk(directory), new StorageOptions(), static _ => { });
            store.Append(new JournalWrite { Group = group, GroupCreated = true, HardState = new StoredHardState(1, 0, 0) });
            store.Pump();
        }

        if (held == Held.DataAfterThisRelease)
        {
            ChoiceNote.Write(directory);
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
