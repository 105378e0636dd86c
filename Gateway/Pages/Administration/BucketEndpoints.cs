using System.Buffers;
using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages and actions for key-value buckets and their keys. Values are never logged.</summary>
internal sealed class BucketEndpoints(IBucketAdministration administration)
{
    /// <summary>The maximum length of a client's protocol line.</summary>
    private const int MaxKeyLength = 4096;

    /// <summary>Characters that client libraries allow in keys.</summary>
    private static readonly SearchValues<char> KeyCharacters =
        SearchValues.Create("-./0123456789=ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz");

    public async Task<BucketsReport> ListAsync(PagedQuery query) => BucketsReport.Of(await administration.ListAsync(query.Offset, query.Limit), query);

    public async Task<KeysReport> ReadKeysAsync(KeysQuery query)
    {
        var pattern = query.Key ?? ChannelPattern.All;
        if (!ChannelPattern.IsValid(pattern))
        {
            throw AdminRefusedException.Invalid($"\"{pattern}\" is neither a key nor a pattern such as orders.*");
        }

        var selection = new KeySelection(pattern, query.After, query.Limit, ContentsQuery.MaxShownBytes);
        return ReportOf(query.Bucket, await administration.ReadAsync(query.Bucket, selection));
    }

    public async Task<KeysReport> ReadRevisionsAsync(RevisionsQuery query) => ChannelPattern.IsValid(query.Key) && !query.Key.AsSpan().ContainsAny('*', '>')
        ? ReportOf(query.Bucket, await administration.ReadRevisionsAsync(query.Bucket, query.Key, ContentsQuery.MaxShownBytes))
        : throw AdminRefusedException.Invalid($"\"{query.Key}\" is no key");

    public Task<AdminResult> PutAsync(PutKeyRequest request)
    {
        CheckNames(request.Bucket, request.Key);
        var value = request switch
        {
            { Text: not null, Base64: not null } => throw AdminRefusedException.Invalid("A key has one value.", "text", "base64"),
            { Text: { } text } => Encoding.UTF8.GetBytes(text),
            _ => request.Base64 ?? throw AdminRefusedException.Lacks("text"),
        };
        return administration.PutAsync(request.Bucket, request.Key, value, request.Revision, request.DryRun);
    }

    public Task<AdminResult> DeleteAsync(DeleteKeyRequest request)
    {
        CheckNames(request.Bucket, request.Key);
        return administration.DeleteAsync(request.Bucket, request.Key, request.Revision, request.DryRun);
    }

    private static KeysReport ReportOf(string bucket, EntryPage<KeyEntry>? page) =>
        KeysReport.Of(bucket, page ?? throw AdminRefusedException.NotFound($"There is no bucket {bucket}."));

    private static void CheckNames(string bucket, string key)
    {
        if (bucket.Length == 0)
        {
            throw AdminRefusedException.Lacks("bucket");
        }

        if (key.Length > MaxKeyLength || key.AsSpan().ContainsAnyExcept(KeyCharacters) || !ChannelPattern.IsValid(key))
        {
            throw AdminRefusedException.Invalid($"\"{key}\" is no key.", "letters, digits and - _ = /, in parts that dots separate");
        }
    }
}

public sealed record KeysQuery : ContentsQuery
{
    public required string Bucket { get; init; }

    /// <summary>A key, or a pattern with * and &gt;; all keys if missing.</summary>
    public string? Key { get; init; }

    /// <summary>Only keys behind this one: next of the page before.</summary>
    public string? After { get; init; }
}

public sealed record RevisionsQuery
{
    public required string Bucket { get; init; }

    public required string Key { get; init; }
}

/// <summary>The content of <c>/bayou/buckets</c> and <c>/bayou/object_stores</c>.</summary>
internal sealed record BucketsReport : PagedReport
{
    public required IReadOnlyList<BucketSummary> Buckets { get; init; }

    public static BucketsReport Of(StatsPage<BucketSummary> page, PagedQuery query) => new()
    {
        Offset = query.Offset,
        Limit = query.Limit,
        Count = page.Items.Count,
        Total = page.Total,
        Buckets = page.Items,
    };
}

/// <summary>The body of <c>/bayou/buckets/delete_key</c>. The bucket keeps earlier values, as it does after a change.</summary>
public sealed record DeleteKeyRequest : ActionBody
{
    public required string Bucket { get; init; }

    public required string Key { get; init; }

    /// <summary>The key's current revision.</summary>
    public required ulong Revision { get; init; }
}

/// <summary>The body of <c>/bayou/buckets/put</c>; the value is either text or bytes. The new revision is <c>effect.last_seq</c> of the answer.</summary>
public sealed record PutKeyRequest : ActionBody
{
    public required string Bucket { get; init; }

    public required string Key { get; init; }

    /// <summary>The revision that the value replaces; 0 for a new key.</summary>
    public required ulong Revision { get; init; }

    public string? Text { get; init; }

    public byte[]? Base64 { get; init; }
}
