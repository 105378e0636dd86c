using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Backups;
using Bayou.Records;
using Bayou.Silo.BackupPlaces;

namespace Bayou.Silo.Administration;

/// <summary>Sends the backup of one stream to a running server, in portions. The stream is closed until the server has the last byte.</summary>
internal sealed class StreamUpload(AdminClient client)
{
    /// <summary>In base64 this stays below the length of a request that a server takes.</summary>
    private const int MaxPortionBytes = 45 << 10;

    /// <summary>Room in a request for its id, its offset and the names of its fields.</summary>
    private const int EnvelopeBytes = 128;

    /// <summary>A server gives up a restore that has sent nothing for a minute.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);

    private readonly string _id = Chance.NewGuid().ToString("N");
    private long _offset;
    private long _sentAt;
    private byte[] _last = [];

    /// <summary>Before it answers the last portion, the server reads the whole stream back and creates its consumers.</summary>
    private TimeSpan Timeout => TimeSpan.FromMinutes(1) + TimeSpan.FromSeconds(_offset / 100_000);

    private int PortionBytes => client.MaxRequestBytes is { } limit ? Math.Clamp((limit - EnvelopeBytes) / 4 * 3, 1, MaxPortionBytes) : MaxPortionBytes;

    /// <summary>Sends streams of which none may open before all are there. Returns the server's answer for each.</summary>
    public static async Task<List<AdminAnswer>> SendAsync(AdminClient client, IEnumerable<SavedGeneration> streams, CancellationToken cancellation)
    {
        var (uploads, answers) = (new List<StreamUpload>(), new List<AdminAnswer>());

        // The largest takes longest to open, and the others could not be kept waiting meanwhile.
        foreach (var stream in streams.OrderBy(static stream => stream.Bytes))
        {
            var upload = new StreamUpload(client);
            await upload.SendAllButTheLastByteAsync(stream, uploads, cancellation);
            uploads.Add(upload);
        }

        foreach (var upload in uploads)
        {
            answers.Add(await upload.SendAsync(upload._last, cancellation));
        }

        return answers;
    }

    private async Task SendAllButTheLastByteAsync(SavedGeneration stream, List<StreamUpload> waiting, CancellationToken cancellation)
    {
        await using var backup = GenerationStream.Open(stream, isStateFirst: true);
        var portion = new byte[PortionBytes];
        while (await backup.ReadAtLeastAsync(portion, portion.Length, throwOnEndOfStream: false, cancellation) is > 0 and var count)
        {
            await SendAsync([.. _last, .. portion.AsSpan(0, count - 1)], cancellation);
            _last = [portion[count - 1]];
            foreach (var other in waiting.Where(other => client.Time.GetElapsedTime(other._sentAt) > LongestPause))
            {
                await other.SendAsync([], cancellation);
            }
        }
    }

    private async Task<AdminAnswer> SendAsync(byte[] bytes, CancellationToken cancellation)
    {
        var answer = await client.AskAsync(Operations.Restore, new RestorePortion { Id = _id, Offset = _offset, Base64 = bytes }, Timeout, cancellation);
        (_offset, _sentAt) = (_offset + bytes.Length, client.Time.GetTimestamp());
        return answer.IsSuccess ? answer : throw new ErrorAnswerException(answer);
    }
}
