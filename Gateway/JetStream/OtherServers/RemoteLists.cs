using System.Globalization;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.OtherServers;

/// <summary>Reads the lists of streams and consumers of another server.</summary>
internal sealed class RemoteLists(RemoteApi api)
{
    public async Task<Dictionary<string, OldStream?>> ListAsync(CancellationToken end)
    {
        var streams = new Dictionary<string, OldStream?>(StringComparer.Ordinal);
        foreach (var page in await ReadPagesAsync("STREAM.LIST", end))
        {
            foreach (var stream in page.Streams.Select(ToOld))
            {
                streams[stream.Name] = stream;
            }

            foreach (var name in page.Missing)
            {
                streams.TryAdd(name, null);
            }
        }

        return streams;
    }

    /// <summary>The mirrors and sources that have not heard from their origin, if that is a stream of interest beside them.</summary>
    public async Task<List<(string Copy, string Origin)>> ListUnheardAsync(CancellationToken end)
    {
        var streams = (await ReadPagesAsync("STREAM.LIST", end)).SelectMany(static page => page.Streams)
            .Select(static info => (Info: info, Config: RemoteApi.Read<StreamConfig>(info.Config))).ToList();
        var ofInterest = streams.Where(static one => one.Config.Retention == RetentionPolicy.Interest).Select(static one => one.Config.Name)
            .ToHashSet(StringComparer.Ordinal);
        return
        [
            .. streams.SelectMany(one => one.Info.Sources.Append(one.Info.Mirror)
                .Where(origin => origin is { External: null, Active: < 0, Name: { } name } && ofInterest.Contains(name))
                .Select(origin => (one.Config.Name, origin!.Name!))),
        ];
    }

    public async Task<OldStream?> FindAsync(string name, CancellationToken end) =>
        await api.AskAsync<RemoteStream>($"STREAM.INFO.{name}", "", end) is var info && info.Error?.ErrorCode == ApiErrors.StreamNotFound.ErrorCode
            ? null
            : ToOld(RemoteApi.Require(info));

    public async Task<List<RemoteConsumer>> ListConsumersAsync(OldStream stream, CancellationToken end)
    {
        var pages = stream.ConsumerCount == 0 ? [] : await ReadPagesAsync($"CONSUMER.LIST.{stream.Name}", end);
        return pages.SelectMany(static page => page.Missing).FirstOrDefault() is { } silent
            ? throw new IOException($"consumer {silent} of stream {stream.Name} does not answer")
            : [.. pages.SelectMany(static page => page.Consumers)];
    }

    private static OldStream ToOld(RemoteStream info)
    {
        var (config, state) = (RemoteApi.Read<StreamConfig>(info.Config), info.State);
        string[] origins = [.. config.Origins.Where(static origin => origin.External is null).Select(static origin => origin.Name)];
        var held = new OldState(state.Messages, state.FirstSequence, state.LastSequence, Math.Max(0, UnixTime.ToNanoseconds(state.LastTime)));
        return new OldStream(config.Name, UnixTime.ToNanoseconds(info.Created), info.Config.GetRawText(), held)
        {
            Origins = origins,
            FirstTimestamp = state.Messages == 0 ? 0 : UnixTime.ToNanoseconds(state.FirstTime),
            RemovesAcknowledged = config.Retention != RetentionPolicy.Limits,
            ConsumerCount = state.ConsumerCount,
            Bytes = long.CreateSaturating(state.Bytes),
        };
    }

    private async Task<List<RemotePage>> ReadPagesAsync(string request, CancellationToken end)
    {
        var (pages, offset) = (new List<RemotePage>(), 0);
        do
        {
            var body = string.Create(CultureInfo.InvariantCulture, $$"""{"offset":{{offset}}}""");
            var page = RemoteApi.Require(await api.AskAsync<RemotePage>(request, body, end));
            var count = page.Streams.Count + page.Consumers.Count + page.Missing.Count;
            pages.Add(page);

            // Entries move between the pages when one is added or removed.
            offset += page.Total == pages[0].Total && (count > 0 || page.Total == 0) ? count : throw new IOException($"{request} changed while it was read");
        }
        while (offset < pages[0].Total);
        return pages;
    }
}
