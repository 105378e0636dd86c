using System.Buffers.Text;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The reply subject of a fast batch's message, which says all about it: <c>inbox.id.flow.ok|fail.number.operation.$FI</c>.</summary>
internal readonly ref struct FastReply
{
    private const int DefaultFlow = 10;

    public ReadOnlySpan<byte> Id { get; private init; }

    /// <summary>The client wants an ack after this many messages at the latest.</summary>
    public int Flow { get; private init; }

    /// <summary>Whether the batch goes on after a lost or refused message.</summary>
    public bool AllowsGaps { get; private init; }

    /// <summary>The message's number in the batch, from 1; for a ping, the highest number that was sent.</summary>
    public ulong Number { get; private init; }

    public FastOperation Operation { get; private init; }

    public static bool IsOne(ReadOnlySpan<byte> replyTo) => replyTo.EndsWith(".$FI"u8);

    public static bool TryParse(ReadOnlySpan<byte> replyTo, out FastReply reply)
    {
        TakeLast(ref replyTo);
        var operation = TakeLast(ref replyTo) is [>= (byte)'0' and <= (byte)'4' and var digit] ? (FastOperation?)(digit - '0') : null;
        var number = NumberOf(TakeLast(ref replyTo));
        var gaps = TakeLast(ref replyTo);
        var flow = NumberOf(TakeLast(ref replyTo));
        reply = new FastReply
        {
            Id = TakeLast(ref replyTo),
            Flow = flow > 0 ? (int)Math.Min(flow, ushort.MaxValue) : DefaultFlow,
            AllowsGaps = gaps.SequenceEqual("ok"u8),
            Number = number,
            Operation = operation ?? default,
        };
        return !reply.Id.IsEmpty && (reply.AllowsGaps || gaps.SequenceEqual("fail"u8)) && (operation, number) is
            (FastOperation.Start, 1) or (FastOperation.Append or FastOperation.End, > 1) or (FastOperation.Commit or FastOperation.Ping, > 0);
    }

    /// <summary>Takes the last token; empty if no inbox would be left before it.</summary>
    private static ReadOnlySpan<byte> TakeLast(scoped ref ReadOnlySpan<byte> rest)
    {
        var dot = rest.LastIndexOf((byte)'.');
        var token = dot < 0 ? [] : rest[(dot + 1)..];
        rest = rest[..Math.Max(0, dot)];
        return token;
    }

    /// <summary>Parses a number; 0 for invalid text, and for the maximum value, which has no successor.</summary>
    private static ulong NumberOf(ReadOnlySpan<byte> token) =>
        Utf8Parser.TryParse(token, out ulong number, out var length) && length == token.Length && number < ulong.MaxValue ? number : 0;
}

/// <summary>Operations of a fast batch, by their numbers on the wire.</summary>
internal enum FastOperation
{
    Start = 0,
    Append = 1,

    /// <summary>Stores the message and ends the batch.</summary>
    Commit = 2,

    /// <summary>Ends the batch without storing the message.</summary>
    End = 3,

    /// <summary>Asks for the last ack again.</summary>
    Ping = 4,
}

/// <summary>A message to the publisher of a fast batch: an <c>ack</c>, a <c>gap</c> or an <c>err</c>.</summary>
internal sealed record FlowMessage(string Type, ulong Seq, int? Msgs = null, ulong? LastSeq = null, ApiError? Error = null);
