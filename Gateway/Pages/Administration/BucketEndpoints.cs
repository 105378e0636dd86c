using System.Buffers;
using System.ComponentModel.DataAnnotations;
using System.Text;
using System.Text.Json.Serialization;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages and actions for key-value buckets and their keys. Values are never logged.</summary>
internal sealed class BucketEndpoints(IBucketAdministration administration)
{
    /// <summary>The maximum length of a client's protocol line.</summary>
    private const int MaxKeyLength = 4096;

    /// <summary>Characters that client libraries allow in keys.</summary>
    private static readonly SearchValues<char> KeyCharacters =
        SearchValues.Create("-./0123456789=ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz");

    /// <summary>
    /// Maps <c>GET /bayou/buckets</c>, <c>/bayou/buckets/keys</c> and <c>/bayou/buckets/revisions</c>, and <c>POST /bayou/buckets/put</c> and
    /// <c>delete_key</c>.
    /// </summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        AdministrationResponder.MapPage(endpoints, "/bayou/buckets", ListAsync);
        responder.MapContents<KeysReport>(endpoints, "/bayou/buckets/keys", ReadKeysAsync);
        responder.MapContents<KeysReport>(endpoints, "/bayou/buckets/revisions", ReadRevisionsAsync);
        responder.MapAction<PutKeyRequest>(endpoints, "/bayou/buckets/put", Put);
        responder.MapAction<DeleteKeyRequest>(endpoints, "/bayou/buckets/delete_key", Delete);
    }

    private async Task<BucketsReport> ListAsync(IQueryCollection query)
    {
        var (offset, limit) = query.GetPage();
        return BucketsReport.Of(await administration.ListAsync(offset, limit), offset, limit);
    }

    private Task<IResult> ReadKeysAsync(IQueryCollection query)
    {
        string? pattern = query["key"];
        if (string.IsNullOrEmpty(pattern))
        {
            pattern = ChannelPattern.All;
        }
        else if (!ChannelPattern.IsValid(pattern))
        {
            throw new MonitoringQueryException($"\"{pattern}\" is neither a key nor a pattern such as orders.*");
        }

        string? after = query["after"];
        var selection = new KeySelection(
            pattern, string.IsNullOrEmpty(after) ? null : after, query.GetContentsLimit(), AdministrationQuery.MaxShownBytes);
        return AnswerAsync(query, bucket => administration.ReadAsync(bucket, selection));
    }

    private Task<IResult> ReadRevisionsAsync(IQueryCollection query)
    {
        var key = query.Require("key");
        return ChannelPattern.IsValid(key) && !key.AsSpan().ContainsAny('*', '>')
            ? AnswerAsync(query, bucket => administration.ReadRevisionsAsync(bucket, key, AdministrationQuery.MaxShownBytes))
            : throw new MonitoringQueryException($"\"{key}\" is no key");
    }

    private static async Task<IResult> AnswerAsync(IQueryCollection query, Func<string, Task<EntryPage<KeyEntry>?>> read)
    {
        var bucket = query.Require("bucket");
        return await read(bucket) is { } page
            ? KeysReport.Of(bucket, page)
            : AdministrationResponder.NotFound($"There is no bucket {bucket}.");
    }

    private Task<AdminResult> Put(PutKeyRequest request) => Change(request.Bucket, request.Key, request.Revision, (bucket, key, revision) =>
        request is { Text: null, Base64: null } ? AdministrationResponder.Missing("text")
        : request is { Text: not null, Base64: not null } ? Refuse("A key has one value.", "text", "base64")
        : administration.PutAsync(bucket, key, request.Base64 ?? Encoding.UTF8.GetBytes(request.Text!), revision, request.DryRun));

    private Task<AdminResult> Delete(DeleteKeyRequest request) => Change(request.Bucket, request.Key, request.Revision, (bucket, key, revision) =>
        administration.DeleteAsync(bucket, key, revision, request.DryRun));

    /// <summary>Checks that the request names a bucket, a valid key and a revision, then makes the change.</summary>
    private static Task<AdminResult> Change(string? bucket, string? key, ulong? revision, Func<string, string, ulong, Task<AdminResult>> change) =>
        string.IsNullOrEmpty(bucket) ? AdministrationResponder.Missing("bucket")
        : key is null ? AdministrationResponder.Missing("key")
        : revision is null ? AdministrationResponder.Missing("revision")
        : key.Length > MaxKeyLength || key.AsSpan().ContainsAnyExcept(KeyCharacters) || !ChannelPattern.IsValid(key)
            ? Refuse($"\"{key}\" is no key.", "letters, digits and - _ = /, in parts that dots separate")
        : change(bucket, key, revision.Value);

    private static Task<AdminResult> Refuse(string message, params string[] allowed) =>
        Task.FromResult(new AdminResult { Outcome = AdminOutcome.Incomplete, Message = message, Allowed = allowed });
}

/// <summary>The content of <c>/bayou/buckets</c> and <c>/bayou/object_stores</c>.</summary>
internal sealed record BucketsReport : PagedReport
{
    public required IReadOnlyList<BucketSummary> Buckets { get; init; }

    public static BucketsReport Of(StatsPage<BucketSummary> page, int offset, int limit) => new()
    {
        Offset = offset,
        Limit = limit,
        Count = page.Items.Count,
        Total = page.Total,
        Buckets = page.Items,
    };
}

/// <summary>The body of <c>/bayou/buckets/delete_key</c>. The bucket keeps earlier values, as it does after a change.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record DeleteKeyRequest : IActionRequest
{
    [Required]
    public string? Bucket { get; init; }

    [Required]
    public string? Key { get; init; }

    /// <summary>The key's current revision.</summary>
    [Required]
    public ulong? Revision { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/buckets/put</c>; the value is either text or bytes. The new revision is <c>effect.last_seq</c> of the answer.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record PutKeyRequest : IActionRequest
{
    [Required]
    public string? Bucket { get; init; }

    [Required]
    public string? Key { get; init; }

    /// <summary>The revision that the value replaces; 0 for a new key.</summary>
    [Required]
    public ulong? Revision { get; init; }

    public string? Text { get; init; }

    public byte[]? Base64 { get; init; }

    public bool DryRun { get; init; }
}
