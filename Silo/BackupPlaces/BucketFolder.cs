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

    /// <summary>The library repeats a request until the answer begins, as <c>AWS_MAX_ATTEMPTS</c> allows, but not a download that breaks off later.</summary>
    private const int MaxDownloads = 4;

    /// <summary>The library's own retries are over after a fifth of a second. Each pause is up to twice the one before, so ours last some seconds.</summary>
    private const int LibraryRetries = 2, Retries = 7;

    private readonly AmazonS3Client _s3;
    private readonly TimeProvider _time;
    private readonly CancellationToken _cancellation;
    private readonly BucketRequests _requests;
    private readonly string _bucket;
    private readonly string _prefix;
    private BucketLock? _lock;

    /// <param name="url">Such as <c>s3://bucket/folder</c>.</param>
    /// <param name="s3">The client, which ends with this folder.</param>
    /// <param name="time">The clock of the lock and of the requests.</param>
    /// <param name="cancellation">Ends transfers at once, so that the lock can be given up before the process ends.</param>
    public BucketFolder(string url, AmazonS3Client s3, TimeProvider time, CancellationToken cancellation)
    {
        var parts = url[Scheme.Length..].Split('/', 2);
        (_bucket, _prefix) = (parts[0], parts is [_, var path] && path.Trim('/') is { Length: > 0 } folder ? folder + "/" : "");
        (_s3, _time, _cancellation, _requests) = (s3, time, cancellation, new BucketRequests(time, cancellation));
    }

    public static BucketFolder Open(string url, CancellationToken cancellation)
    {
        // Other servers than AWS know neither a bucket in the host name nor the checksums that the library would add.
        var address = Environment.GetEnvironmentVariable("AWS_ENDPOINT_URL_S3") ?? Environment.GetEnvironmentVariable("AWS_ENDPOINT_URL");
        try
        {
            var config = string.IsNullOrEmpty(address) ? new AmazonS3Config() : new AmazonS3Config
            {
                ServiceURL = address,
                ForcePathStyle = true,
                AuthenticationRegion = Environment.GetEnvironmentVariable("AWS_REGION"),
                RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
                ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            };
            if (config.MaxErrorRetry == LibraryRetries && Environment.GetEnvironmentVariable("AWS_MAX_ATTEMPTS") is null)
            {
                config.MaxErrorRetry = Retries;
            }

            return new BucketFolder(url, new AmazonS3Client(config), TimeProvider.System, cancellation);
        }
        catch (AmazonClientException exception)
        {
            throw new IOException($"{url}: {exception.Message} Set AWS_REGION, or AWS_ENDPOINT_URL for another server than AWS.", exception);
        }
    }

    public Task<Dictionary<string, long>> ListAsync(string folder) => CallAsync(folder, async () =>
    {
        var files = new Dictionary<string, long>(StringComparer.Ordinal);
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = $"{_prefix}{folder}/" };
        do
        {
            var page = await _requests.SendAsync(end => _s3.ListObjectsV2Async(request, end));
            page.S3Objects?.ForEach(file => files[file.Key[_prefix.Length..]] = file.Size ?? 0);
            request.ContinuationToken = page.NextContinuationToken;
        }
        while (!string.IsNullOrEmpty(request.ContinuationToken));
        return files;
    });

    public Task<byte[]?> ReadAsync(string name) => CallAsync<byte[]?>(name, async () =>
    {
        for (var downloads = 1; ; downloads++)
        {
            try
            {
                using var answer = await _requests.SendAsync(end => _s3.GetObjectAsync(_bucket, _prefix + name, end));
                return await _requests.TransferAsync(answer.ContentLength, async end =>
                {
                    using var bytes = new MemoryStream();
                    await answer.ResponseStream.CopyToAsync(bytes, end);
                    return bytes.ToArray();
                });
            }
            catch (AmazonS3Exception exception) when (exception.ErrorCode == "NoSuchKey")
            {
                return null;
            }
            catch (Exception exception) when (exception is IOException or TimeoutException)
            {
                if (downloads == MaxDownloads)
                {
                    throw new IOException($"{UrlOf(name)}: the download broke off {MaxDownloads} times. {exception.Message}", exception);
                }
            }
        }
    });

    public Task WriteAsync(string name, ReadOnlyMemory<byte> bytes) => CallAsync(name, () =>
    {
        _lock?.Check();
        return _requests.TransferAsync(bytes.Length, end => _s3.PutObjectAsync(
            new PutObjectRequest { BucketName = _bucket, Key = _prefix + name, InputStream = new ReadOnlyMemoryStream(bytes), UseChunkEncoding = false },
            end));
    });

    public Task DeleteAsync(string name) => CallAsync(name, () =>
    {
        _lock?.Check();
        return _requests.SendAsync(end => _s3.DeleteObjectAsync(_bucket, _prefix + name, end));
    });

    public Task<IAsyncDisposable> LockAsync() => CallAsync<IAsyncDisposable>(LockName, async () =>
    {
        var taken = new BucketLock(_s3, _bucket, _prefix + LockName, _time);
        await taken.TakeAsync();
        _lock = taken;
        return new Unlocking(this, taken);
    });

    public void Dispose() => _s3.Dispose();

    private string UrlOf(string name) => $"{Scheme}{_bucket}/{_prefix}{name}";

    private async Task<T> CallAsync<T>(string name, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (Exception exception) when (BucketLock.IsFailure(exception)
            && !(exception is OperationCanceledException && _cancellation.IsCancellationRequested))
        {
            throw new IOException($"{UrlOf(name)}: {exception.Message}", exception);
        }
    }

    /// <summary>Gives up the lock, and fails as every call of the folder does.</summary>
    private sealed class Unlocking(BucketFolder folder, BucketLock taken) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync() => await folder.CallAsync(LockName, async () =>
        {
            await taken.DisposeAsync();
            return true;
        });
    }
}
