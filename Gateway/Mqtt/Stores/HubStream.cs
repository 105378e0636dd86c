using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// A stream of a leaf without JetStream, which lies at its hub and is reached as a client would reach it. Each subject is stored behind a prefix that the
/// stream captures.
/// </summary>
/// <param name="settings">The name of the stream, its creation time, and as its only subject the prefix with a wildcard.</param>
/// <param name="hub">The way to the hub.</param>
/// <param name="maxPayloadBytes">The limit of the leaf for a message. That of the hub may be lower.</param>
/// <param name="services">The clock, and the count of refusals.</param>
internal sealed class HubStream(StreamSettings settings, HubApi hub, int maxPayloadBytes, StreamServices services) : MqttStream(settings), IRemoteStream
{
    private const int PageLength = 512;
    private const int PageBytes = 512 << 10;

    /// <summary>Room for all that a scan says besides its filters.</summary>
    private const int ScanRoomBytes = 128;

    private static readonly string[] HubHeaders =
        ["Nats-Msg-Id:", "Nats-Stream:", "Nats-Subject:", "Nats-Sequence:", "Nats-Time-Stamp:", "Nats-Num-Pending:", "Nats-Last-Sequence:"];

    private readonly string _prefix = settings.Subjects[0][..^1];
    private readonly byte[] _anySubject = Encoding.UTF8.GetBytes(settings.Subjects[0][..^1] + "any");
    private readonly RemotePublishes _publishes = new();

    private ulong _knownEnd;

    /// <summary>Whether the hub has deleted the stream, or replaced it by another or by an older copy.</summary>
    public bool IsGone { get; private set; }

    /// <summary>Whether the servers of the leaf are told of each new message, for <see cref="FollowAsync"/>.</summary>
    public bool IsFollowed { get; init; }

    public override int MaxMessageBytes => Math.Min(maxPayloadBytes, hub.FindPayloadLimit(_anySubject));

    public override bool IsReachable => hub.Reaches(_anySubject);

    /// <summary>The log is read this often without a notice, since one may be lost.</summary>
    private TimeSpan PollInterval => CallTimes.Of(services.Time).JobPause * 3;

    public static int? ErrorCodeOf(JsonNode answer) => (int?)answer["error"]?["err_code"];

    public static long CreatedOf(JsonNode info) => UnixTime.ToNanoseconds((DateTimeOffset)info["created"]!);

    public override bool HasRefused(RefusedPublish refused) => refused.Channel == this;

    public override void Add(StreamingConnection sender, in NewRecord message, bool leavesSoon = false)
    {
        sender.OnPublishIssued(cost: 0);
        TryAdd(sender, message, ackInbox: []);
    }

    public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
    {
        _publishes.Add(this, sender, message.Hold());
        return true;
    }

    async Task<PublishVerdict?> IRemoteStream.AskAsync(StreamingConnection sender, HeldRecord message)
    {
        var storing = SendAsync(message.Message.Subject, message.Message.Headers, message.Message.Payload, message.Message.MessageId, sender);
        await ((Task)storing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return storing.Exception is { } failure ? InDoubt(failure.GetBaseException().Message) : (await storing).Verdict;
    }

    void IRemoteStream.CountRefused(PublishVerdict verdict) =>
        services.Backlog.CountRefused(new ChannelName(Settings.Name), 1, PubAck.ErrorOf(verdict).Description);

    void IPublishTarget.SendSoon()
    {
        // Each message leaves as it is added.
    }

    Task<bool> IPublishTarget.HasLeaderAsync() => Task.FromResult(IsReachable);

    public override async ValueTask<StoredMessage?> ReadAsync(MessageQuery query)
    {
        var request = query.Sequence == 0 ? new JsonObject { ["last_by_subj"] = _prefix + query.Subject }
            : query.Subject is null ? new JsonObject { ["seq"] = query.Sequence }
            : new JsonObject { ["seq"] = query.Sequence, ["next_by_subj"] = _prefix + query.Subject };
        var answer = await hub.ReadAsync(Settings.Name, request);
        return !HeaderBlock.HasStatus(answer.Headers) ? Open(answer) : HasStatus(answer, "404"u8) ? null : throw Unreadable(answer);
    }

    /// <summary>Filters that are too long for one request take several. Their pages may overlap, so the pending count is then that of the largest.</summary>
    public override async Task<ScanPage> ScanAsync(string[] filters, ulong after, long count)
    {
        var parts = Divide(filters);
        if (parts is [var all])
        {
            return await ScanOnceAsync(all, after, count);
        }

        // The pages are read at different moments. All are complete only up to an earlier end, and up to the last message of one that has more.
        var end = (await InspectAsync(new StreamQuestion())).LastSequence;
        var pages = await Task.WhenAll(parts.Select(part => ScanOnceAsync(part, after, count)));
        end = pages.Where(static page => page.PendingCount > 0).Select(page => page.Messages is [.., var last] ? last.Sequence : after).Append(end).Min();
        var found = pages.SelectMany(static page => page.Messages).DistinctBy(static one => one.Sequence).OrderBy(static one => one.Sequence).ToList();
        var taken = found.TakeWhile((message, place) => message.Sequence <= end && place < Math.Max(1, count)).ToArray();
        return new ScanPage(taken, Math.Max((ulong)(found.Count - taken.Length), pages.Max(static page => page.PendingCount)));
    }

    public override async Task<StreamExcerpt> FollowAsync(ulong after)
    {
        var noticed = hub.Noticed;
        try
        {
            if (await ScanAsync([], after, PageLength) is { Messages: [.., var last] } page)
            {
                return new StreamExcerpt(page.Messages, last.Sequence, page.PendingCount);
            }
        }
        catch (MqttException) when (!IsGone)
        {
            // The devices that wait for messages stay connected while the hub is away.
        }

        await noticed.WaitAsync(PollInterval, services.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new StreamExcerpt([], after, PendingCount: 0);
    }

    public override async Task<StreamStats> InspectAsync(StreamQuestion question)
    {
        var (knownEnd, subjects) = (Volatile.Read(ref _knownEnd), new SortedDictionary<string, long>(StringComparer.Ordinal));
        JsonNode info;
        for (var offset = 0; ;)
        {
            var request = question.SubjectFilter is { } filter ? new JsonObject { ["subjects_filter"] = _prefix + filter, ["offset"] = offset } : [];
            info = await AskAsync("INFO", request);
            var (page, knownCount) = (info["state"]!["subjects"]?.AsObject() ?? [], subjects.Count);
            foreach (var (subject, count) in page)
            {
                subjects[subject[_prefix.Length..]] = (long)count!;
            }

            // A subject that goes moves the later ones forward. So the pages overlap by a tenth, and one without a known subject may have left some out.
            if (offset > 0 && subjects.Count == knownCount + page.Count)
            {
                throw hub.Failure($"has changed {Settings.Name} too much while its subjects were listed");
            }

            if (page.Count < 2 || !(offset + page.Count < (int?)info["total"]))
            {
                break;
            }

            offset += page.Count * 9 / 10;
        }

        var (state, found) = (info["state"]!, subjects.Where(one => string.CompareOrdinal(one.Key, question.Behind) > 0).ToList());
        Volatile.Write(ref _knownEnd, (ulong)state["last_seq"]!);
        IsGone |= CreatedOf(info) != Settings.Created || (ulong)state["last_seq"]! < knownEnd;
        return IsGone ? throw Gone() : new StreamStats
        {
            Messages = (long)state["messages"]!,
            Bytes = (ulong)state["bytes"]!,
            FirstSequence = (ulong)state["first_seq"]!,
            LastSequence = (ulong)state["last_seq"]!,
            Subjects = found.Take(question.Limit > 0 ? question.Limit : found.Count).ToDictionary(StringComparer.Ordinal),
            FoundSubjectCount = found.Count,
        };
    }

    public override Task PurgeAsync(StreamPurge purge) => AskAsync("PURGE", new() { ["filter"] = _prefix + (purge.Subject ?? ">"), ["seq"] = purge.Before });

    protected override Task<(ulong Sequence, PublishVerdict? Verdict)> StoreAsync(byte[] subject, byte[] headers, byte[] payload, byte[]? id) =>
        SendAsync(subject, headers, payload, id, sender: null);

    private static bool HasStatus(ReceivedMessage answer, ReadOnlySpan<byte> code) => answer.Headers.AsSpan("NATS/1.0 ".Length).StartsWith(code);

    private static ulong ReadNumber(ReceivedMessage answer, ReadOnlySpan<byte> header) =>
        ulong.TryParse(HeaderBlock.Find(answer.Headers, header), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>The reasons that matter here: a failed expectation, a size, a turn, and a lack of room. After others the message may be stored.</summary>
    private static PublishVerdict VerdictOf(JsonNode ack)
    {
        var (code, text) = (ErrorCodeOf(ack), (string?)ack["error"]!["description"] ?? "");
        PublishVerdict[] ofRoom = [Refusals.Read(text), new(Place: 0, PublishRefusal.TooManyMessages), new(Place: 0, PublishRefusal.TooManyBytes)];
        return code == ApiErrors.StreamWrongLastSequence(0).ErrorCode ? new(Place: 0, PublishRefusal.WrongLastSequence)
            : code == ApiErrors.StreamHeaderExceedsMaximum.ErrorCode || code == ApiErrors.StreamMessageExceedsMaximum.ErrorCode ? TooLarge
            : text == Refusals.OutOfTurn ? Refusals.Read(text)
            : ofRoom.FirstOrDefault(verdict => RefusedPublish.LacksRoom(verdict) && PubAck.ErrorOf(verdict).Description == text, InDoubt(text));
    }

    private static (byte[] Headers, string ReplyEnd) Fit(byte[] headers, int roomBytes) =>
        headers.Length <= roomBytes ? (headers, "") : CarriedHeaders.Split(headers);

    private static PublishVerdict InDoubt(string reason) => new(Place: 0, PublishRefusal.Other, Detail: reason) { IsInDoubt = true };

    private Task<(ulong Sequence, PublishVerdict? Verdict)> SendAsync(
        ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload, ReadOnlySpan<byte> id, StreamingConnection? sender)
    {
        const string Other = "Nats-Expected-Last-Subject-Sequence-Subject";
        var other = HeaderBlock.FindText(headers, Encoding.ASCII.GetBytes(Other)) is { } named ? $"{Other}: {_prefix}{named}\r\n" : "";
        var sent = HeaderBlock.Rewrite(headers, [.. Encoding.UTF8.GetBytes(other), .. HeaderBlock.Line("Nats-Msg-Id"u8, id)], Other);
        byte[] stored = [.. Encoding.UTF8.GetBytes(_prefix), .. subject];
        var roomBytes = MaxMessageBytes - payload.Length;
        var (kept, replyEnd) = Fit(sent, roomBytes);
        if (kept.Length > roomBytes || !hub.CanName(stored, replyEnd))
        {
            return Task.FromResult((0UL, (PublishVerdict?)TooLarge));
        }

        if (sender?.Refusals is { } run && MqttRunHeader.Read(sent) is not null)
        {
            // For the hub, a run begins with the first message that is sent. The new mark is as long as the old one.
            (kept, replyEnd) = Fit(MqttRunHeader.Replace(sent, run.TakeMark(this)).ToArray(), roomBytes);
        }

        return ReadAckAsync(hub.PublishAsync(stored, kept, payload, replyEnd, sender));
    }

    private async Task<(ulong Sequence, PublishVerdict? Verdict)> ReadAckAsync(Task<JsonNode> publishing)
    {
        var ack = await publishing;
        if (ack["error"] is not null)
        {
            return (0, VerdictOf(ack));
        }

        if (IsFollowed)
        {
            hub.Notify();
        }

        return (string?)ack["stream"] == Settings.Name ? ((ulong)ack["seq"]!, null) : throw hub.Failure($"has not answered for {Settings.Name}");
    }

    private List<JsonArray> Divide(string[] filters)
    {
        var (parts, room) = (new List<JsonArray>(), 0);
        foreach (var filter in filters.DefaultIfEmpty(">").Select(filter => (JsonNode)JsonValue.Create(_prefix + filter)))
        {
            var bytes = filter.ToJsonString().Length + 1;
            if (bytes > room)
            {
                parts.Add([]);
                room = MaxMessageBytes - ScanRoomBytes;
            }

            parts[^1].Add(filter);
            room -= bytes;
        }

        return parts;
    }

    private async Task<ScanPage> ScanOnceAsync(JsonArray filters, ulong after, long count)
    {
        var request = new JsonObject
        {
            ["next_by_subjects"] = filters,
            ["seq"] = after > 0 ? after + 1 : 0,
            ["batch"] = Math.Max(1, count),
            ["max_bytes"] = PageBytes,
        };
        List<ReceivedMessage> answers = [];
        var end = await hub.ReadAsync(Settings.Name, request, answer =>
        {
            answers.Add(answer);
            return HeaderBlock.HasStatus(answer.Headers);
        });
        if (HasStatus(end, "404"u8))
        {
            return new ScanPage([], 0);
        }

        // Each answer names the message before it, which shows those that a broken connection has lost.
        var messages = answers.SkipLast(1).Select(Open).ToArray();
        var named = answers.Select(static answer => ReadNumber(answer, "Nats-Last-Sequence"u8));
        return HasStatus(end, "204"u8) && named.SequenceEqual(messages.Select(static message => message.Sequence).Prepend(0UL))
            ? new ScanPage(messages, ReadNumber(end, "Nats-Num-Pending"u8))
            : throw Unreadable(end);
    }

    private async Task<JsonNode> AskAsync(string verb, JsonObject request)
    {
        var answer = await hub.AskAsync($"STREAM.{verb}.{Settings.Name}", request);
        IsGone |= ErrorCodeOf(answer) == ApiErrors.StreamNotFound.ErrorCode;
        return answer["error"] is { } error ? throw hub.Failure($"has refused a request for {Settings.Name}: {error["description"]}") : answer;
    }

    private StoredMessage Open(ReceivedMessage answer)
    {
        var subject = HeaderBlock.Find(answer.Headers, "Nats-Subject"u8)[_prefix.Length..];
        var time = DateTimeOffset.Parse(HeaderBlock.FindText(answer.Headers, "Nats-Time-Stamp"u8)!, CultureInfo.InvariantCulture);
        var headers = HeaderBlock.Rewrite(answer.Headers, "", HubHeaders);
        return new(ReadNumber(answer, "Nats-Sequence"u8), UnixTime.ToNanoseconds(time), Encoding.UTF8.GetString(subject), headers, answer.Payload)
        {
            RawSubject = Utf8.IsValid(subject) ? null : subject.ToArray(),
        };
    }

    private MqttException Unreadable(ReceivedMessage end) =>
        hub.Failure($"cannot read {Settings.Name}{(HasStatus(end, "408"u8) ? "; its server must be Bayou 0.5.0 or later" : " now")}");
}
