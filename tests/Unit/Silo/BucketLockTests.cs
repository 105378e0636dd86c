using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Bayou.Silo.BackupPlaces;
using Bayou.TestKit;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class BucketLockTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task LockOfABackupThatWasKilled_EndsAfterFiveMinutes()
    {
        using var s3 = new LockOnly(_time) { Written = _time.GetUtcNow() };
        using var folder = new BucketFolder("s3://bucket/folder", s3, _time);

        _time.Advance(TimeSpan.FromSeconds(299));
        Assert.StartsWith("Another backup is writing here.", (await Assert.ThrowsAsync<IOException>(folder.LockAsync)).Message, StringComparison.Ordinal);

        _time.Advance(TimeSpan.FromSeconds(1));
        await using (await folder.LockAsync())
        {
            await Assert.ThrowsAsync<IOException>(folder.LockAsync);
        }

        Assert.Null(s3.Written);
    }

    /// <summary>A bucket that can hold the lock and nothing else. It sends no request.</summary>
    private sealed class LockOnly(TimeProvider time)
        : AmazonS3Client(new AnonymousAWSCredentials(), new AmazonS3Config { ServiceURL = $"http://127.0.0.1:{FreePort.Find()}" })
    {
        public DateTimeOffset? Written { get; set; }

        public override Task<PutObjectResponse> PutObjectAsync(PutObjectRequest request, CancellationToken cancellationToken = default)
        {
            Written = Written is null || request.IfNoneMatch is null
                ? time.GetUtcNow()
                : throw new AmazonS3Exception("It exists.") { StatusCode = HttpStatusCode.PreconditionFailed };
            return Task.FromResult(new PutObjectResponse());
        }

        public override Task<GetObjectMetadataResponse> GetObjectMetadataAsync(string bucketName, string key, CancellationToken cancellationToken = default) =>
            Task.FromResult(new GetObjectMetadataResponse { LastModified = Written?.UtcDateTime });

        public override Task<DeleteObjectResponse> DeleteObjectAsync(string bucketName, string key, CancellationToken cancellationToken = default)
        {
            Written = null;
            return Task.FromResult(new DeleteObjectResponse());
        }
    }
}
