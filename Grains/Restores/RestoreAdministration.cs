using System.Buffers;
using System.Collections.Concurrent;
using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Encryption;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Restores;

/// <summary>Receives backups for a running cluster in small portions, and hands each complete part to a <see cref="ChannelRestore"/>.</summary>
public sealed partial class RestoreAdministration(
    ReplicaHost host, IGrainFactory grains, TimeProvider time, ILogger<RestoreAdministration> logger, PayloadCipher? cipher = null) : IRestoreAdministration
{
    private const int MaxUnderWay = 16;
    private const int MaxPartBytes = 1 << 30;

    /// <summary>A restore is given up, and its unfinished stream deleted, after this long without bytes.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(60);

    /// <summary>The uploads that wait for bytes. The call that works on one has taken it out.</summary>
    private readonly ConcurrentDictionary<string, Upload> _waiting = new(StringComparer.Ordinal);

    public async Task<AdminResult> AddAsync(string id, long offset, ReadOnlyMemory<byte> bytes)
    {
        if (!_waiting.TryRemove(id, out var upload) && (offset != 0 || _waiting.Count >= MaxUnderWay))
        {
            return Refuse(offset == 0 ? $"{MaxUnderWay} restores are under way." : "The restore has paused too long, or began at another server.");
        }

        upload ??= new Upload(new ChannelRestore(host, grains, time, cipher));
        if (upload.Deadline is { } timer)
        {
            await timer.DisposeAsync();
        }

        try
        {
            if (await upload.AddAsync(offset, bytes) is { } done)
            {
                return new AdminResult { Outcome = AdminOutcome.Done, Message = done };
            }
        }
        catch (Exception exception)
        {
            await GiveUpAsync(upload);
            if (exception is InvalidDataException or InvalidProtocolBufferException)
            {
                return Refuse(exception.Message);
            }

            throw;
        }

        upload.Deadline = time.CreateTimer(_ => Expire(id), state: null, TimeLimit, Timeout.InfiniteTimeSpan);
        _waiting[id] = upload;
        return new AdminResult { Outcome = AdminOutcome.Unchanged, Message = "The restore waits for more." };
    }

    private static AdminResult Refuse(string reason) => new() { Outcome = AdminOutcome.Refused, Message = reason };

    private void Expire(string id)
    {
        if (_waiting.TryRemove(id, out var upload))
        {
            _ = GiveUpAsync(upload);
        }
    }

    private async Task GiveUpAsync(Upload upload)
    {
        try
        {
            if (await upload.Restore.UndoAsync() is { } deleted)
            {
                LogUndone(deleted);
            }
        }
        catch (Exception exception) when (exception.IsFailedCall() || exception is IOException)
        {
            LogNotUndone(exception);
        }
    }

    [LoggerMessage(2267, LogLevel.Warning, "A restore has broken off, and its unfinished {Stream} is deleted")]
    private partial void LogUndone(string stream);

    [LoggerMessage(2266, LogLevel.Warning, "A restore has broken off, and its unfinished stream could not be deleted")]
    private partial void LogNotUndone(Exception exception);

    private sealed class Upload(ChannelRestore restore)
    {
        private ArrayBufferWriter<byte> _rest = new();
        private long _bytes;

        public ChannelRestore Restore => restore;

        public ITimer? Deadline { get; set; }

        /// <summary>Returns a sentence about the result once the backup has ended, and null before.</summary>
        public async Task<string?> AddAsync(long offset, ReadOnlyMemory<byte> bytes)
        {
            _bytes = offset == _bytes ? offset + bytes.Length : throw new InvalidDataException("A portion of the backup is missing, or came twice.");
            _rest.Write(bytes.Span);
            while (_rest.WrittenMemory is { Length: >= BackupPartHeader.Bytes } written)
            {
                if (!BackupPartHeader.TryRead(written.Span, out var part, out var length, out var checksum) || length > MaxPartBytes)
                {
                    throw new InvalidDataException("The backup is damaged.");
                }

                if (written.Length - BackupPartHeader.Bytes < length)
                {
                    break;
                }

                var body = written.Slice(BackupPartHeader.Bytes, length);
                _rest = new();
                _rest.Write(written.Span[(BackupPartHeader.Bytes + length)..]);
                if (await restore.AddAsync(part, Checksum.Crc32C(body.Span) == checksum ? body : throw new InvalidDataException("The backup is damaged."))
                    is { } done)
                {
                    return done;
                }
            }

            return null;
        }
    }
}
