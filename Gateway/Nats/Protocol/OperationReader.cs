using System.Buffers;

namespace Bayou.Gateway.Protocol;

/// <summary>Feeds a pipe's bytes to a parser, including operations that span several segments.</summary>
internal sealed class OperationReader(IOperationParser parser)
{
    /// <summary>Bytes beyond the first segment that are copied at first to find the end of an operation.</summary>
    private const int Step = 1024;

    private long _neededBytes;

    /// <summary>Parses as many operations as the input holds, and takes them off it.</summary>
    public ProtocolError Read(ref ReadOnlySequence<byte> buffer)
    {
        if (buffer.Length < _neededBytes)
        {
            return ProtocolError.None;
        }

        _neededBytes = 0;
        while (!buffer.IsEmpty)
        {
            var status = parser.Parse(buffer.FirstSpan, out var consumed, out var needed, out var error);
            buffer = buffer.Slice(consumed);
            if (status == ParseStatus.ProtocolError)
            {
                return error;
            }

            if (status == ParseStatus.Complete)
            {
                continue;
            }

            if (buffer.IsSingleSegment || buffer.Length < needed)
            {
                _neededBytes = needed;
                break;
            }

            status = ReadStraddling(ref buffer, needed, out error);
            if (status == ParseStatus.ProtocolError)
            {
                return error;
            }

            if (status == ParseStatus.NeedMoreData)
            {
                break;
            }
        }

        return ProtocolError.None;
    }

    /// <summary>Parses an operation that spans segments, by copying a growing window of the input until it contains the operation's end.</summary>
    private ParseStatus ReadStraddling(ref ReadOnlySequence<byte> buffer, int needed, out ProtocolError error)
    {
        for (long window = Math.Max(needed, buffer.FirstSpan.Length + Step); ; window += window)
        {
            var length = (int)Math.Min(window, buffer.Length);
            var scratch = ArrayPool<byte>.Shared.Rent(length);
            buffer.Slice(0, length).CopyTo(scratch);
            var status = parser.Parse(scratch.AsSpan(0, length), out var consumed, out needed, out error);
            ArrayPool<byte>.Shared.Return(scratch);
            buffer = buffer.Slice(consumed);
            if (status == ParseStatus.ProtocolError)
            {
                return status;
            }

            if (consumed > 0)
            {
                return ParseStatus.Complete;
            }

            if (length == buffer.Length || needed > buffer.Length)
            {
                _neededBytes = needed;
                return ParseStatus.NeedMoreData;
            }
        }
    }
}
