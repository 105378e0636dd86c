using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>The answers that cover all clusters. Names come from the directory, so those of an absent cluster are listed too.</summary>
internal sealed class MergedLists(SuperCluster cluster, StreamRequests streams, string account, string? domain)
{
    public const string Verb = "JS_DESCRIBE";

    /// <summary>A little longer than a cluster waits for one of its streams, and less than clients wait.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4.5);

    public async Task<object> ListNamesAsync(PageRequest page)
    {
        var names = (await MatchAsync(page)).ConvertAll(static stream => stream.Name);
        return new StreamNames(names.Count, page.OffsetIn(names.Count), PageRequest.MaxNames, [.. names.Skip(page.Offset).Take(PageRequest.MaxNames)]);
    }

    public async Task<object> ListAsync(PageRequest page)
    {
        var all = await MatchAsync(page);
        var parts = await Task.WhenAll(all.Skip(page.Offset).Take(PageRequest.MaxDetails).GroupBy(static stream => stream.Home, StringComparer.Ordinal)
            .Select(async home => home.Select(static stream => stream.Name).Zip(await AskAsync(home.Key, [.. home.Select(static stream => stream.Name)]))));
        var shown = parts.SelectMany(static part => part).OrderBy(static stream => stream.First, StringComparer.Ordinal).ToList();
        List<string> missing = [.. shown.Where(static stream => stream.Second is null).Select(static stream => stream.First)];
        return new MergedList(all.Count, page.OffsetIn(all.Count), PageRequest.MaxDetails, [.. shown.Select(static one => one.Second).OfType<JsonElement>()])
        {
            Missing = Optional.Of<string>(missing),
        };
    }

    /// <summary>Describes streams of this cluster; null for one that does not answer, or is gone.</summary>
    public async Task<JsonElement?[]> DescribeAsync(string[] names)
    {
        var own = (await streams.Account.ListAsync()).ToDictionary(static stream => stream.Name, StringComparer.Ordinal);
        var infos = (await streams.TryDescribeAsync([.. names.Select(name => own.GetValueOrDefault(name)).OfType<StreamSettings>()]))
            .OfType<StreamInfo>().ToDictionary(static info => info.Config.Name, StringComparer.Ordinal);
        return [.. names.Select(name => infos.TryGetValue(name, out var info) ? JsonElement.Parse(ApiJson.Write(info)) : (JsonElement?)null)];
    }

    /// <summary>Names the origin and its mirrors in all clusters in a stream's description, nearest first.</summary>
    public byte[] AddAlternates(string name, byte[] answer)
    {
        var view = cluster.Directory.View;
        var key = streams.Account.KeyOf(view.Find(streams.Account.KeyOf(name))?.Mirror ?? name);
        if (ApiAnswer.IsRefusal(answer) || !view.FindMirrors(key).Any())
        {
            return answer;
        }

        var info = JsonNode.Parse(answer)!;
        var same = cluster.NearestFirst(view.FindMirrors(key).Prepend(view.Find(key)).OfType<DirectoryEntry>(), static entry => entry.Home);
        info["alternates"] = new JsonArray([.. same.Select(entry => JsonNode.Parse(ApiJson.Write(new Alternate(entry.Name, domain, entry.Home))))]);
        return JsonSerializer.SerializeToUtf8Bytes(info, DirectoryJson.Default.JsonNode);
    }

    private async Task<JsonElement?[]> AskAsync(string home, string[] names) =>
        home == cluster.Name ? await DescribeAsync(names)
        : await cluster.Calls.CallAsync(home, Verb, DirectoryJson.Write(new DescribeQuestion(account, names)), Timeout) is { } answer
            ? DirectoryJson.Read<JsonElement?[]>(answer)
        : new JsonElement?[names.Length];

    private async Task<List<(string Name, string Home)>> MatchAsync(PageRequest page)
    {
        var own = (await streams.Account.ListAsync()).Select(stream => (stream.Name, Home: cluster.Name, Subjects: (IReadOnlyList<string>)stream.Subjects));
        var others = cluster.Directory.View.Chosen.Where(entry => entry.Account == account && cluster.FindHome(entry.Key) is not null)
            .Select(static entry => (entry.Name, entry.Home, entry.Subjects));
        return
        [
            .. own.Concat(others).DistinctBy(static stream => stream.Name)
                .Where(stream => page.Subject is null || SubjectNames.Overlap(stream.Subjects, [page.Subject]))
                .OrderBy(static stream => stream.Name, StringComparer.Ordinal).Select(static stream => (stream.Name, stream.Home)),
        ];
    }
}
