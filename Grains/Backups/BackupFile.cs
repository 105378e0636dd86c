using System.Security.Cryptography;
using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>Makes a backup in one file look like a generation, whose pieces are the parts of the file. They can then be read in any order.</summary>
public static class BackupFile
{
    /// <summary>Reads the whole file and checks its checksums. The file has to stay open while the result is used.</summary>
    /// <exception cref="IOException">It is damaged, or lacks what a running cluster needs.</exception>
    public static SavedGeneration Open(Stream file, string name)
    {
        var reader = new BackupReader(file);
        var (content, offsets) = (new Generation { Head = reader.Head }, new Dictionary<ByteString, long>());
        while (reader.ReadStored() is (not BackupPart.End and var part, var body))
        {
            switch (part, content.Channels.LastOrDefault())
            {
                case (BackupPart.Stream or BackupPart.Channel, null or { StatePiece: not null }):
                    content.Channels.Add(part == BackupPart.Stream ? ReadStream(body.Span) : ReadChannel(Encoding.UTF8.GetString(body.Span)));
                    break;
                case (BackupPart.Messages, { StatePiece: null } channel):
                    channel.Pieces.Add(Note(body.Span));
                    break;
                case (BackupPart.State, { StatePiece: null } channel):
                    channel.StatePiece = Note(body.Span);
                    break;
                default:
                    throw new IOException($"The backup has a part in the wrong place: {part}.");
            }
        }

        // A file of an earlier version may have a stream that was itself being restored, without all its messages, its consumers and its subjects.
        foreach (var unfinished in content.Channels.Where(static channel => channel.IsUnfinished).ToList())
        {
            content.Channels.Remove(unfinished);
        }

        content.Remarks.Add(reader.End.Remarks);
        return new SavedGeneration(ReadAsync, name, content);

        Piece Note(ReadOnlySpan<byte> bytes)
        {
            var piece = new Piece { Hash = ByteString.CopyFrom(SHA256.HashData(bytes)), Bytes = (uint)bytes.Length };
            offsets[piece.Hash] = reader.Summary.Bytes - bytes.Length;
            return piece;
        }

        async Task<byte[]> ReadAsync(SavedChannel channel, Piece piece)
        {
            var bytes = new byte[piece.Bytes];
            file.Position = offsets[piece.Hash];
            await file.ReadExactlyAsync(bytes);
            return piece.Hash.Span.SequenceEqual(SHA256.HashData(bytes)) ? bytes : throw new IOException($"{name} has changed while it was read.");
        }
    }

    private static SavedChannel ReadStream(ReadOnlySpan<byte> body)
    {
        var creation = CreateChannel.Parser.ParseFrom(body);
        return new SavedChannel
        {
            Name = creation.Name,
            Stream = creation.Stream.Name,
            Creation = ByteString.CopyFrom(body),
            IsUnfinished = StreamCodec.ToSettings(creation.Stream, creation.Name, replicas: 1).Phase == StreamPhase.Restoring,
        };
    }

    private static SavedChannel ReadChannel(string name) => StreamChannels.IsStream(name)
        ? throw new IOException(
            $"An older version made the backup, and left out the settings of stream {StreamChannels.StreamOf(name)}. "
            + "Restore it into a new store, without --server, and back that up.")
        : new SavedChannel { Name = name, Stream = StreamChannels.Of(name) };
}
