using System.Text.Json.Serialization;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Shared.Calls;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Mqtt;

/// <summary>
/// <c>/mqttz</c>: the stored sessions of an account, also of clients that are away or at other servers, in the order of their keys. Like all pages
/// that need no login, it shows names and figures, and no message.
/// </summary>
internal sealed partial class SessionsPage(MqttAccounts accounts, AccountTable table)
{
    private const int DefaultLimit = 100;
    private const int MaxLimit = 1024;

    public async Task AnswerAsync(HttpContext context)
    {
        IResult answer;
        try
        {
            answer = MonitoringAnswer.Json(context, await BuildAsync(context.Request.Query), PageJson.Default.Report);
        }
        catch (MonitoringQueryException exception)
        {
            answer = MonitoringAnswer.BadRequest(exception.Message);
        }
        catch (Exception exception) when (exception.IsFailedCall() || exception is MqttException)
        {
            answer = Results.Text($"The sessions cannot be read: {exception.Message}", statusCode: StatusCodes.Status503ServiceUnavailable);
        }

        await answer.ExecuteAsync(context);
    }

    private static async Task<SessionReport> DescribeAsync(AccountStores stores, SessionRecord record)
    {
        record = record.In(stores.Log.Id);
        var (patterns, position) = SessionSubscription.ReadingOf(record);
        var page = patterns.Length == 0 ? null : await stores.Log.Stream.ReadNextAsync(patterns, position, count: 1);
        return new SessionReport(
            record.ClientId,
            record.Server,
            record is { Server: null, Share: null } ? TimeOf(record.Left) : null,
            record.End is { } end ? TimeOf(end) : null,
            [.. record.Subscriptions.Where(static one => !SessionSubscription.IsInboxFilter(one.Filter)).Select(static one => new Filter(one.Filter, one.Qos))],
            record.Sent.Length + (record.Share?.ListOpen().Count() ?? 0),
            page is null ? 0 : page.PendingCount + (ulong)page.Messages.Length);
    }

    /// <summary>A shared subscription is listed with its filter in place of a client id.</summary>
    private static string KeyOf(string clientId) => TopicFilter.IsShared(clientId) ? SharedSubscription.KeyOf(clientId) : SessionStore.KeyOf(clientId);

    private static string TimeOf(long milliseconds) => GoFormat.Time(DateTimeOffset.FromUnixTimeMilliseconds(milliseconds));

    private async Task<Report> BuildAsync(IQueryCollection query)
    {
        var account = query["acc"].ToString() is { Length: > 0 } name
            ? table.Find(name) ?? throw new MonitoringQueryException($"account {name} does not exist")
            : table.Global;
        var (after, limit) = (query["after"].ToString(), Math.Clamp(query.GetInt("limit", DefaultLimit), 1, MaxLimit));
        var stores = accounts.Find(account)?.Stores;
        string[] names = [.. accounts.All.Select(static one => one.Stores.Account.Name).Order(StringComparer.Ordinal)];
        if (stores is null)
        {
            return new Report(account.Name, names, [], Next: null);
        }

        var (sessions, hasMore) = query["mqtt_client"].ToString() is { Length: > 0 } clientId
            ? ([await stores.Sessions.ReadAsync(KeyOf(clientId))], false)
            : await stores.Sessions.ListAsync(after, limit);
        var records = sessions.Select(static session => session.Record).OfType<SessionRecord>().Where(record => !(record.End <= stores.Sessions.Now));
        var reports = await Task.WhenAll(records.Select(record => DescribeAsync(stores, record)));
        return new Report(account.Name, names, reports, hasMore && sessions is [.., var last] ? last.Key : null);
    }

    /// <summary>A page of sessions, with all accounts that use MQTT, and the <c>after</c> of the next page if there is one.</summary>
    private sealed record Report(string Account, string[] Accounts, SessionReport[] Sessions, string? Next);

    private sealed record SessionReport(
        string ClientId, string? ServerId, string? Left, string? Expires, Filter[] Subscriptions, int Unacknowledged, ulong Waiting);

    private sealed record Filter(string Topic, byte Qos);

    [JsonSourceGenerationOptions(
        GenerationMode = JsonSourceGenerationMode.Serialization,
        PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonSerializable(typeof(Report))]
    private sealed partial class PageJson : JsonSerializerContext;
}
