using System.Text;
using System.Threading.Channels;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Import.Blocks;

namespace Bayou.Gateway.JetStream.LiveMigration;

/// <summary>Reads which messages the consumers of a stream have pending. The API only counts them, and nothing but a backup of the stream lists them.</summary>
internal static class OldProgress
{
    /// <summary>Clients are away meanwhile, and the consumers are at the end of the backup.</summary>
    private const long MaxStreamBytes = 256 << 20;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="IOldAccount.ReadProgressAsync"/>
    public static async Task<Dictionary<string, byte[]>> ReadAsync(RemoteApi api, OldStream stream, CancellationToken end)
    {
        if (stream.Bytes > MaxStreamBytes)
        {
            throw new IOException($"it has more than {MaxStreamBytes >> 20} MiB");
        }

        // The server sends no more than its window before a chunk is acknowledged.
        var (inbox, chunks) = (api.NewSubject(), Channel.CreateUnbounded<ReceivedMessage>());
        await using var subscription = await api.Connection.SubscribeAsync(inbox, chunk => chunks.Writer.TryWrite(chunk));
        await using Stream backup = TemporaryFile.Create();
        RemoteApi.Require(await api.AskAsync<RemoteStream>($"STREAM.SNAPSHOT.{stream.Name}", $$"""{"deliver_subject":"{{inbox}}"}""", end));
        try
        {
            ReceivedMessage chunk;
            while ((chunk = await chunks.Reader.ReadAsync(end).AsTask().WaitAsync(Timeout, api.Time, end)).Payload.Length > 0)
            {
                await backup.WriteAsync(chunk.Payload, end);
                if (chunk.ReplyTo.Length > 0)
                {
                    await api.Connection.PublishAsync(Encoding.UTF8.GetString(chunk.ReplyTo), replyTo: null, []);
                }
            }

            if (HeaderBlock.HasStatus(chunk.Headers) && !chunk.Headers.StartsWith("NATS/1.0 204"u8))
            {
                throw new IOException("its backup broke off");
            }

            var reader = new StreamBackupReader(backup);
            if (MovingStreams.ReadStream(stream.Config).Retention == RetentionPolicy.WorkQueue)
            {
                reader.HandOverJobs();
            }

            return reader.Consumers.Where(static one => one.Value.Progress is { } file && ConsumerFile.IsOne(file))
                .ToDictionary(static one => one.Key, static one => one.Value.Progress!, StringComparer.Ordinal);
        }
        catch (Exception exception) when (exception is TimeoutException or InvalidDataException)
        {
            throw new IOException($"its backup cannot be read: {exception.Message}", exception);
        }
    }
}
