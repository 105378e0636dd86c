using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>
/// Sources and mirrors with filters and starts, some full and some purged, of origins with each retention that the version of nats-server can copy. They are
/// judged by what was published: wherever they run in the end, each must get all that it selects.
/// </summary>
internal sealed class RandomCopies(int seed)
{
    /// <summary>Begins the names of the copies and of their origins.</summary>
    public const string Prefix = "FLOW_";

    private const string Kept = Prefix + "KEPT";
    private const string Wanted = Prefix + "WANTED";
    private const string Jobs = Prefix + "JOBS";
    private const int SubjectCount = 3;
    private const int Room = 4;

    private readonly Random _random = new(seed);
    private readonly List<Copy> _copies = [];
    private readonly List<(string Subject, long Sequence, string Payload)> _published = [];
    private bool _isRestored;

    private static string[] Origins => Site.KeepsJobsForSources ? [Kept, Wanted, Jobs] : [Kept];

    /// <summary>Whether a stream is the origin of a copy that has no room for its messages.</summary>
    public bool IsHeldUp(string origin) => _copies.Exists(copy => copy.IsTight && copy.Origin == origin);

    public async Task RunAsync(NatsConnection client, int steps)
    {
        foreach (var origin in Origins)
        {
            await client.CreateStreamAsync(origin, origin == Kept ? "" : $",\"retention\":\"{(origin == Jobs ? "workqueue" : "interest")}\"");
        }

        for (var count = 0; count < Room; count++)
        {
            _published.Add(await PublishAsync(client, $"{Kept}.{_random.Next(SubjectCount)}", $"early{count}"));
        }

        foreach (var origin in ((string[])[Kept, Kept, Kept, Kept, Kept, Wanted, Wanted, Jobs]).Where(Origins.Contains))
        {
            await CreateAsync(client, origin);
        }

        for (var step = 0; step < steps; step++)
        {
            var copy = _copies[_random.Next(_copies.Count)];
            _published.Add(await PublishAsync(client, $"{copy.Origin}.{_random.Next(SubjectCount)}", $"step{step}"));
            if (_random.Next(20) == 0)
            {
                await PurgeAsync(client, copy);
            }
        }

        foreach (var copy in _copies)
        {
            await (_random.Next(3) == 0 ? PurgeAsync(client, copy) : SettleAsync(client, copy));
        }

        if (_random.Next(4) == 0)
        {
            await (await new StreamClient(client).SaveAsync(Kept))();
            _isRestored = true;
        }
    }

    /// <summary>Makes room in the copies, publishes to each subject, and requires that every copy gets what it selects.</summary>
    /// <param name="client">Of the server that has the streams now.</param>
    /// <param name="has">Whether that server has a stream.</param>
    /// <param name="mayRepeat">Whether a copy may get messages a second time, by its name and by whether it was purged.</param>
    public async Task AssertGoOnAsync(NatsConnection client, Func<string, bool> has, Func<string, bool, bool> mayRepeat)
    {
        // nats-server 2.9 passes over the messages for which a source has no room.
        var losesRefused = Site.IsNats29 && !await client.IsCurrentAsync();
        var copies = _copies.FindAll(copy => has(copy.Name) && has(copy.Origin) && !(copy.IsTight && losesRefused));
        foreach (var copy in copies.Where(static copy => copy.IsTight))
        {
            await client.AskJetStreamAsync($"STREAM.UPDATE.{copy.Name}", (copy with { IsTight = false }).Config);
        }

        var published = _published.ToList();
        foreach (var subject in Origins.Where(has).SelectMany(static origin => Enumerable.Range(0, SubjectCount).Select(token => $"{origin}.{token}")))
        {
            published.Add(await PublishAsync(client, subject, $"last{published.Count}"));
        }

        foreach (var copy in copies)
        {
            var wanted = copy.Select(published);
            var held = await ReadUntilAsync(client, copy, wanted[^1]);
            var got = copy.Purged.Concat(held).ToList();
            var mayComeAgain = (_isRestored && copy.Origin == Kept) || mayRepeat(copy.Name, copy.Purged.Count > 0);
            Assert.True(
                wanted.SequenceEqual(mayComeAgain ? got.Distinct() : got),
                $"{copy.Config}\nselects {string.Join(' ', wanted)}\nand got {string.Join(' ', got)}");
        }
    }

    private static async Task<(string, long, string)> PublishAsync(NatsConnection client, string subject, string payload) =>
        (subject, (await client.StoreAsync(subject, payload)).GetProperty("seq").GetInt64(), payload);

    private static async Task<List<string>> ReadUntilAsync(NatsConnection client, Copy copy, string last) => [.. (await ConfiguredServers.UntilAsync(
        async () => $"{copy.Config} {string.Join(' ', (await new StreamClient(client).ReadAsync(copy.Name)).Select(static message => message.Payload))}",
        held => held.EndsWith($" {last}", StringComparison.Ordinal))).Split(' ').Skip(1)];

    private async Task CreateAsync(NatsConnection client, string origin)
    {
        // Streams are listed by their names, so some copies come before their origins and some behind them.
        var isMirror = _random.Next(4) == 0;
        var copy = new Copy(
            $"{Prefix}{(_random.Next(2) == 0 ? 'A' : 'Z')}{_copies.Count}", origin,
            Filter: _random.Next(2) == 0 ? $"{origin}.{_random.Next(SubjectCount)}" : "",
            Start: origin == Kept && _random.Next(3) == 0 ? 3 : 0, isMirror, IsTight: !isMirror && _random.Next(3) == 0);
        await client.AskJetStreamAsync($"STREAM.CREATE.{copy.Name}", copy.Config);
        _copies.Add(copy);

        // A stream of interest keeps nothing for a copy before that has its consumer.
        await Eventually.HoldsAsync(async () =>
            origin == Kept || (await client.StateOfAsync(origin)).Number("consumer_count") == _copies.Count(other => other.Origin == origin));
    }

    /// <summary>Waits until a copy has all messages for which it has room, and returns those that it holds.</summary>
    private async Task<List<string>> SettleAsync(NatsConnection client, Copy copy) =>
        copy.Select(_published).Skip(copy.Purged.Count).Take(copy.IsTight ? Room : int.MaxValue).LastOrDefault() is { } last
            ? await ReadUntilAsync(client, copy, last)
            : [];

    private async Task PurgeAsync(NatsConnection client, Copy copy)
    {
        if (await SettleAsync(client, copy) is var held && copy is { IsMirror: false, IsTight: false })
        {
            copy.Purged.AddRange(held);
            await client.AskJetStreamAsync($"STREAM.PURGE.{copy.Name}");
        }
    }

    private sealed record Copy(string Name, string Origin, string Filter, int Start, bool IsMirror, bool IsTight)
    {
        public List<string> Purged { get; } = [];

        /// <summary>Has no blank.</summary>
        public string Config
        {
            get
            {
                var origin = $$"""{"name":"{{Origin}}","filter_subject":"{{Filter}}","opt_start_seq":{{Start}}}""";
                var limit = IsTight ? $",\"max_msgs\":{Room},\"discard\":\"new\"" : "";
                return $$"""{"name":"{{Name}}",{{(IsMirror ? $"\"mirror\":{origin}" : $"\"sources\":[{origin}]")}}{{limit}}}""";
            }
        }

        public List<string> Select(IEnumerable<(string Subject, long Sequence, string Payload)> published) =>
        [
            .. published.Where(one => one.Subject.Split('.')[0] == Origin && (Filter.Length == 0 || one.Subject == Filter) && one.Sequence >= Start)
                .Select(static one => one.Payload),
        ];
    }
}
