using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Bayou.TestKit;
using Microsoft.Extensions.Time.Testing;

namespace Bayou.Unit.Silo;

/// <summary>A bucket in memory, with the conditional writes of S3 and some of its failures. It sends no request.</summary>
internal sealed class MemoryBucket(FakeTimeProvider time)
    : AmazonS3Client(new AnonymousAWSCredentials(), new AmazonS3Config { ServiceURL = $"http://127.0.0.1:{FreePort.Find()}" })
{
    private readonly ConcurrentDictionary<string, Stored> _objects = new(StringComparer.Ordinal);

    /// <summary>Whether each write comes twice, as when its first answer was an error.</summary>
    public bool RepeatsPuts { get; set; }

    /// <summary>How far the bucket's clock is ahead of the command's.</summary>
    public TimeSpan ClockOffset { get; set; }

    public bool LacksIfMatch { get; set; }

    public HttpStatusCode? DeleteRefusal { get; set; }

    /// <summary>How many of the next downloads break off.</summary>
    public int BrokenDownloads { get; set; }

    /// <summary>How many of the next downloads go silent after their answer has begun.</summary>
    public int SilentDownloads { get; set; }

    /// <summary>Whether requests get no answer. The library then waits until they are cancelled.</summary>
    public bool IsSilent { get; set; }

    /// <summary>Runs once, after the next answer about an object.</summary>
    public Action? AfterNextLook { get; set; }

    public bool Has(string key) => _objects.ContainsKey(key);

    public void Store(string key, byte[] bytes, string? owner) => _objects[key] = new Stored(bytes, owner, time.GetUtcNow() + ClockOffset);

    public override Task<PutObjectResponse> PutObjectAsync(PutObjectRequest request, CancellationToken cancellationToken = default)
    {
        if (IsSilent)
        {
            return NeverAsync<PutObjectResponse>(cancellationToken);
        }

        if (LacksIfMatch && request.IfMatch is not null)
        {
            throw Refusal(HttpStatusCode.NotImplemented);
        }

        for (var tries = RepeatsPuts ? 2 : 1; tries > 0; tries--)
        {
            if ((request.IfNoneMatch is not null && Has(request.Key)) || (request.IfMatch is not null && request.IfMatch != Find(request.Key).Tag))
            {
                throw Refusal(HttpStatusCode.PreconditionFailed);
            }

            Store(request.Key, ((MemoryStream)request.InputStream).ToArray(), request.Metadata["owner"]);
        }

        return Task.FromResult(new PutObjectResponse());
    }

    public override Task<GetObjectMetadataResponse> GetObjectMetadataAsync(string bucketName, string key, CancellationToken cancellationToken = default)
    {
        if (IsSilent)
        {
            return NeverAsync<GetObjectMetadataResponse>(cancellationToken);
        }

        var (found, after) = (Find(key), AfterNextLook);
        var answer = new GetObjectMetadataResponse { LastModified = found.Written.UtcDateTime, ETag = found.Tag };
        answer.Metadata["owner"] = found.Owner;
        AfterNextLook = null;
        after?.Invoke();
        return Task.FromResult(answer);
    }

    public override Task<GetObjectResponse> GetObjectAsync(string bucketName, string key, CancellationToken cancellationToken = default)
    {
        var body = BrokenDownloads-- > 0 ? new BrokenDownload() : SilentDownloads-- > 0 ? new SilentDownload(this) : new MemoryStream(Find(key).Bytes);
        return IsSilent ? NeverAsync<GetObjectResponse>(cancellationToken) : Task.FromResult(new GetObjectResponse { ResponseStream = body });
    }

    /// <summary>Lists two objects at a time.</summary>
    public override Task<ListObjectsV2Response> ListObjectsV2Async(ListObjectsV2Request request, CancellationToken cancellationToken = default)
    {
        var rest = _objects.Keys.Order(StringComparer.Ordinal)
            .Where(key => key.StartsWith(request.Prefix, StringComparison.Ordinal) && string.CompareOrdinal(key, request.ContinuationToken) >= 0).ToList();
        return IsSilent ? NeverAsync<ListObjectsV2Response>(cancellationToken) : Task.FromResult(new ListObjectsV2Response
        {
            S3Objects = rest.Count == 0 ? null : [.. rest.Take(2).Select(key => new S3Object { Key = key, Size = Find(key).Bytes.Length })],
            NextContinuationToken = rest.ElementAtOrDefault(2),
        });
    }

    public override Task<DeleteObjectResponse> DeleteObjectAsync(string bucketName, string key, CancellationToken cancellationToken = default)
    {
        if (IsSilent)
        {
            return NeverAsync<DeleteObjectResponse>(cancellationToken);
        }

        if (DeleteRefusal is { } status)
        {
            throw Refusal(status);
        }

        _objects.TryRemove(key, out _);
        return Task.FromResult(new DeleteObjectResponse());
    }

    private static AmazonS3Exception Refusal(HttpStatusCode status) => new(status.ToString()) { StatusCode = status };

    /// <summary>Lets two minutes pass, by which the caller must have cancelled.</summary>
    private Task<T> NeverAsync<T>(CancellationToken cancellation)
    {
        time.Advance(TimeSpan.FromMinutes(2));
        return cancellation.IsCancellationRequested ? Task.FromCanceled<T>(cancellation) : throw new InvalidOperationException("This would wait for ever.");
    }

    private Stored Find(string key) => _objects.GetValueOrDefault(key) ?? throw Refusal(HttpStatusCode.NotFound);

    private sealed record Stored(byte[] Bytes, string? Owner, DateTimeOffset Written)
    {
        public string Tag => Convert.ToHexString(SHA256.HashData(Bytes));
    }

    private sealed class SilentDownload(MemoryBucket bucket) : MemoryStream
    {
        public override Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken) =>
            bucket.NeverAsync<bool>(cancellationToken);
    }

    private sealed class BrokenDownload : MemoryStream
    {
        public override Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken) =>
            throw new HttpIOException(HttpRequestError.ResponseEnded);
    }
}
