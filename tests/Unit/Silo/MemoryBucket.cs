using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Bayou.TestKit;

namespace Bayou.Unit.Silo;

/// <summary>A bucket in memory, with the conditional writes of S3 and some of its failures. It sends no request.</summary>
internal sealed class MemoryBucket(TimeProvider time)
    : AmazonS3Client(new AnonymousAWSCredentials(), new AmazonS3Config { ServiceURL = $"http://127.0.0.1:{FreePort.Find()}" })
{
    private readonly ConcurrentDictionary<string, Stored> _objects = new(StringComparer.Ordinal);

    /// <summary>Whether each write comes twice, as when its first answer was an error.</summary>
    public bool RepeatsPuts { get; set; }

    public bool LacksIfMatch { get; set; }

    public HttpStatusCode? DeleteRefusal { get; set; }

    /// <summary>How many of the next downloads break off.</summary>
    public int BrokenDownloads { get; set; }

    /// <summary>Runs once, after the next answer about an object.</summary>
    public Action? AfterNextLook { get; set; }

    public bool Has(string key) => _objects.ContainsKey(key);

    public void Store(string key, byte[] bytes, string? owner) => _objects[key] = new Stored(bytes, owner, time.GetUtcNow());

    public override Task<PutObjectResponse> PutObjectAsync(PutObjectRequest request, CancellationToken cancellationToken = default)
    {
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
        var (found, after) = (Find(key), AfterNextLook);
        var answer = new GetObjectMetadataResponse { LastModified = found.Written.UtcDateTime, ETag = found.Tag };
        answer.Metadata["owner"] = found.Owner;
        AfterNextLook = null;
        after?.Invoke();
        return Task.FromResult(answer);
    }

    public override Task<GetObjectResponse> GetObjectAsync(string bucketName, string key, CancellationToken cancellationToken = default) =>
        Task.FromResult(new GetObjectResponse { ResponseStream = BrokenDownloads-- > 0 ? new BrokenDownload() : new MemoryStream(Find(key).Bytes) });

    public override Task<DeleteObjectResponse> DeleteObjectAsync(string bucketName, string key, CancellationToken cancellationToken = default)
    {
        if (DeleteRefusal is { } status)
        {
            throw Refusal(status);
        }

        _objects.TryRemove(key, out _);
        return Task.FromResult(new DeleteObjectResponse());
    }

    private static AmazonS3Exception Refusal(HttpStatusCode status) => new(status.ToString()) { StatusCode = status };

    private Stored Find(string key) => _objects.GetValueOrDefault(key) ?? throw Refusal(HttpStatusCode.NotFound);

    private sealed record Stored(byte[] Bytes, string? Owner, DateTimeOffset Written)
    {
        public string Tag => Convert.ToHexString(SHA256.HashData(Bytes));
    }

    private sealed class BrokenDownload : MemoryStream
    {
        public override Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken) =>
            throw new HttpIOException(HttpRequestError.ResponseEnded);
    }
}
