using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Bayou.Grains.Backups;

namespace Bayou.Silo.BackupPlaces;

/// <summary>A repository of backups in a bucket of S3. Credentials, region and address come from where every tool of AWS finds them.</summary>
internal sealed class BucketFolder : IBackupFolder
{
    public const string Scheme = "s3://";

    private const string LockName = "lock";

    /// <summary>A lock that has not been renewed for this long belongs to a backup that was killed.</summary>
    private static readonly TimeSpan LockTime = TimeSpan.FromMinutes(5);

    private readonly AmazonS3Client _s3;
    private readonly TimeProvider _time;
    private readonly string _bucket;
    private readonly string _prefix;

    /// <param name="url">Such as <c>s3://bucket/folder</c>.</param>
    /// <param name="s3">The client, which ends with this folder.</param>
    /// <param name="time">The clock of the lock.</param>
    public BucketFolder(string url, AmazonS3Client s3, TimeProvider time)
    {
        var parts = url[Scheme.Length..].Split('/', 2);
        (_bucket, _prefix) = (parts[0], parts is [_, var path] && path.Trim('/') is { Length: > 0 } folder ? folder + "/" : "");
        (_s3, _time) = (s3, time);
    }

    public static BucketFolder Open(string url)
    {
        // Other servers than AWS know neither a bucket in the host name nor the checksums that the library would add.
        var address = Environment.GetEnvironmentVariable("AWS_ENDPOINT_URL_S3") ?? Environment.GetEnvironmentVariable("AWS_ENDPOINT_URL");
        try
        {
            var s3 = new AmazonS3Client(string.IsNullOrEmpty(address) ? new AmazonS3Config() : new AmazonS3Config
            {
                ServiceURL = address,
                ForcePathStyle = true,
                AuthenticationRegion = Environment.GetEnvironmentVariable("AWS_REGION"),
                RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
                ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            });
            return new BucketFolder(url, s3, TimeProvider.System);
        }
        catch (AmazonClientException exception)
        {
            throw new IOException($"{url}: {exception.Message} Set AWS_REGION, or AWS_ENDPOINT_URL for another server than AWS.", exception);
        }
    }

    public Task<Dictionary<string, long>> ListAsync(string folder) => CallAsync(folder, async () =>
    {
        var files = new Dictionary<string, long>(StringComparer.Ordinal);
        await foreach (var page in _s3.Paginators.ListObjectsV2(new ListObjectsV2Request { BucketName = _bucket, Prefix = $"{_prefix}{folder}/" }).Responses)
        {
            page.S3Objects?.ForEach(file => files[file.Key[_prefix.Length..]] = file.Size ?? 0);
        }

        return files;
    });

    public Task<byte[]?> ReadAsync(string name) => CallAsync<byte[]?>(name, async () =>
    {
        try
        {
            using var answer = await _s3.GetObjectAsync(_bucket, _prefix + name);
            using var bytes = new MemoryStream();
            await answer.ResponseStream.CopyToAsync(bytes);
            return bytes.ToArray();
        }
        catch (AmazonS3Exception exception) when (exception.ErrorCode == "NoSuchKey")
        {
            return null;
        }
    });

    public Task WriteAsync(string name, ReadOnlyMemory<byte> bytes) => CallAsync(name, () => PutAsync(name, bytes.ToArray(), isNew: false));

    public Task DeleteAsync(string name) => CallAsync(name, () => _s3.DeleteObjectAsync(_bucket, _prefix + name));

    public Task<IAsyncDisposable> LockAsync() => CallAsync<IAsyncDisposable>(LockName, async () =>
    {
        try
        {
            await PutAsync(LockName, [], isNew: true);
        }
        catch (AmazonS3Exception exception) when (exception.StatusCode is HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict)
        {
            var renewed = (await _s3.GetObjectMetadataAsync(_bucket, _prefix + LockName)).LastModified?.ToUniversalTime();
            if (_time.GetUtcNow().UtcTicks - renewed?.Ticks < LockTime.Ticks)
            {
                throw new IOException($"Another backup is writing here. If it was killed, its lock ends after {LockTime.TotalMinutes} minutes.", exception);
            }

            await PutAsync(LockName, [], isNew: false);
        }

        return new Lease(this);
    });

    public void Dispose() => _s3.Dispose();

    private Task<PutObjectResponse> PutAsync(string name, byte[] bytes, bool isNew) => _s3.PutObjectAsync(new PutObjectRequest
    {
        BucketName = _bucket,
        Key = _prefix + name,
        InputStream = new MemoryStream(bytes),
        UseChunkEncoding = false,
        IfNoneMatch = isNew ? "*" : null,
    });

    private async Task<T> CallAsync<T>(string name, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (Exception exception) when (exception is AmazonServiceException or AmazonClientException or HttpRequestException or TimeoutException
            or ArgumentException)
        {
            throw new IOException($"{Scheme}{_bucket}/{_prefix}{name}: {exception.Message}", exception);
        }
    }

    /// <summary>Renews the lock while a backup runs, and removes it afterwards.</summary>
    private sealed class Lease : IAsyncDisposable
    {
        private readonly BucketFolder _folder;
        private readonly PeriodicTimer _timer;
        private readonly Task _renewing;

        public Lease(BucketFolder folder)
        {
            _folder = folder;
            _timer = new(LockTime / 5, folder._time);
            _renewing = RenewAsync();
        }

        public async ValueTask DisposeAsync()
        {
            _timer.Dispose();
            await _renewing;
            await _folder.DeleteAsync(LockName);
        }

        private async Task RenewAsync()
        {
            while (await _timer.WaitForNextTickAsync())
            {
                await _folder.WriteAsync(LockName, ReadOnlyMemory<byte>.Empty);
            }
        }
    }
}
