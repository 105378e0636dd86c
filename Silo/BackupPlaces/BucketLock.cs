using System.Net;
using System.Text;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Bayou.Records;

namespace Bayou.Silo.BackupPlaces;

/// <summary>
/// Keeps other backups out of a folder in a bucket, by an object that names its owner and is renewed while the backup runs. Every write of it is
/// conditional, so of two backups that find the same lock only one gets it.
/// </summary>
internal sealed class BucketLock(IAmazonS3 s3, string bucket, string key, TimeProvider time) : IAsyncDisposable
{
    private const string OwnerField = "owner";

    /// <summary>The owner of a lock that has been given up, but could not be deleted.</summary>
    private const string NoOwner = "none";

    private const int MaxTries = 3;

    /// <summary>A lock that has not been renewed for this long belongs to a backup that was killed.</summary>
    private static readonly TimeSpan LockTime = TimeSpan.FromMinutes(5);

    /// <summary>No signal ends these requests, since the lock is given up after one.</summary>
    private readonly BucketRequests _requests = new(time, CancellationToken.None);

    private readonly string _owner = Chance.NewGuid().ToString("N");
    private PeriodicTimer? _timer;
    private Task _renewing = Task.CompletedTask;
    private long _renewed;
    private volatile string _trouble = "it was not renewed in time";
    private volatile bool _isLost;

    /// <summary>Whether an exception of the library stands for a failed request.</summary>
    public static bool IsFailure(Exception exception) =>
        exception is AmazonServiceException or AmazonClientException or HttpRequestException or TimeoutException or TaskCanceledException or ArgumentException;

    /// <exception cref="IOException">Another backup has the lock.</exception>
    public async Task TakeAsync()
    {
        _renewed = time.GetTimestamp();
        for (var tries = 0; !await TryPutAsync(_owner, replaced: null); tries++)
        {
            // The library repeats a request whose answer was an error, although the first one may have been stored.
            var found = await FindAsync();
            if (OwnerOf(found) == _owner)
            {
                break;
            }

            var isHeld = found is not null && !await IsFreeAsync(found);
            if (found is not null && !isHeld && await TryPutAsync(_owner, found))
            {
                break;
            }

            if (tries == MaxTries || isHeld)
            {
                throw new IOException($"Another backup is writing here. If it was killed, its lock ends after {LockTime.TotalMinutes} minutes.");
            }
        }

        _timer = new PeriodicTimer(LockTime / 5, time);
        _renewing = KeepRenewingAsync(_timer);
    }

    /// <summary>Throws if another backup may have the lock by now, whose pieces this one must not delete.</summary>
    public void Check()
    {
        if (_isLost || time.GetElapsedTime(Volatile.Read(ref _renewed)) >= LockTime)
        {
            throw new IOException($"This backup has lost its lock: {_trouble}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        _timer?.Dispose();
        await _renewing;
        var found = await FindAsync();
        if (OwnerOf(found) != _owner)
        {
            return;
        }

        try
        {
            await _requests.SendAsync(end => s3.DeleteObjectAsync(bucket, key, end));
        }
        catch (AmazonS3Exception exception) when (exception.StatusCode == HttpStatusCode.Forbidden)
        {
            await TryPutAsync(NoOwner, found);
        }
    }

    private static string? OwnerOf(GetObjectMetadataResponse? found) => found?.Metadata[OwnerField];

    private async Task<bool> IsFreeAsync(GetObjectMetadataResponse found) =>
        OwnerOf(found) == NoOwner || !((await ReadClockAsync())?.Ticks - found.LastModified?.ToUniversalTime().Ticks < LockTime.Ticks);

    /// <summary>Learns the bucket's time from an object that is written for this. The lock has the bucket's time, and this machine's may be wrong.</summary>
    private async Task<DateTime?> ReadClockAsync()
    {
        var request = new PutObjectRequest { BucketName = bucket, Key = key + ".clock", InputStream = new MemoryStream([0]), UseChunkEncoding = false };
        await _requests.SendAsync(end => s3.PutObjectAsync(request, end));
        return (await _requests.SendAsync(end => s3.GetObjectMetadataAsync(bucket, request.Key, end))).LastModified?.ToUniversalTime();
    }

    private async Task KeepRenewingAsync(PeriodicTimer timer)
    {
        while (!_isLost && await timer.WaitForNextTickAsync())
        {
            try
            {
                var (begun, found) = (time.GetTimestamp(), await FindAsync());
                if (OwnerOf(found) != _owner)
                {
                    (_trouble, _isLost) = ("another backup has taken it, or it was deleted", true);
                }
                else if (await TryPutAsync(_owner, found))
                {
                    Volatile.Write(ref _renewed, begun);
                }
            }
            catch (Exception exception) when (IsFailure(exception) || exception is IOException)
            {
                // The lock outlasts some failed renewals. If they keep failing, the next write reports it.
                _trouble = exception.Message;
            }
        }
    }

    private async Task<GetObjectMetadataResponse?> FindAsync()
    {
        try
        {
            return await _requests.SendAsync(end => s3.GetObjectMetadataAsync(bucket, key, end));
        }
        catch (AmazonS3Exception exception) when (exception.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    /// <summary>Writes the lock in place of the one that was found, or as a new one. False if the bucket has something else by now.</summary>
    private async Task<bool> TryPutAsync(string owner, GetObjectMetadataResponse? replaced)
    {
        // The tag that conditions compare is a hash of the content, so each write gets another content.
        var content = Encoding.UTF8.GetBytes($"{owner} {Chance.NewGuid():N}\n");
        var request = new PutObjectRequest
        {
            BucketName = bucket,
            Key = key,
            InputStream = new MemoryStream(content),
            UseChunkEncoding = false,
            IfNoneMatch = replaced is null ? "*" : null,
            IfMatch = replaced?.ETag,
        };
        request.Metadata[OwnerField] = owner;
        try
        {
            await _requests.SendAsync(end => s3.PutObjectAsync(request, end));
            return true;
        }
        catch (AmazonS3Exception exception) when (exception.StatusCode is HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict
            || (replaced is not null && exception.StatusCode == HttpStatusCode.NotFound))
        {
            return false;
        }
        catch (AmazonS3Exception exception) when (exception.StatusCode == HttpStatusCode.NotImplemented && replaced is not null)
        {
            // Some servers support conditional writes only for new objects. There the preceding check of the owner must suffice.
            request.IfMatch = null;
            request.InputStream = new MemoryStream(content);
            await _requests.SendAsync(end => s3.PutObjectAsync(request, end));
            return true;
        }
    }
}
