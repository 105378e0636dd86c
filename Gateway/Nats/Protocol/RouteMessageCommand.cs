namespace Bayou.Gateway.Protocol;

/// <summary>A message that came over a route or a leaf connection, as views over the input.</summary>
internal readonly ref struct RouteMessageCommand
{
    /// <summary>The leaf cluster from which the message has entered the sender's cluster; empty for none.</summary>
    public ReadOnlySpan<byte> Origin { get; init; }

    /// <summary>Empty on a leaf connection, which has one account.</summary>
    public ReadOnlySpan<byte> Account { get; init; }

    public ReadOnlySpan<byte> Subject { get; init; }

    /// <summary>Where answers go; empty for none.</summary>
    public ReadOnlySpan<byte> ReplyTo { get; init; }

    /// <summary>Names of the queue groups of which this server is to choose a member, separated by blanks; empty for none.</summary>
    public ReadOnlySpan<byte> QueueGroups { get; init; }

    /// <inheritdoc cref="PublishCommand.HeaderSizeDigits"/>
    public ReadOnlySpan<byte> HeaderSizeDigits { get; init; }

    /// <inheritdoc cref="PublishCommand.TotalSizeDigits"/>
    public ReadOnlySpan<byte> TotalSizeDigits { get; init; }

    /// <inheritdoc cref="PublishCommand.Headers"/>
    public ReadOnlySpan<byte> Headers { get; init; }

    /// <inheritdoc cref="PublishCommand.Payload"/>
    public ReadOnlySpan<byte> Payload { get; init; }

    /// <summary>
    /// Splits off the stored subject of a stream's message, which servers append to the reply subject after an <c>@</c>. Returns empty for every
    /// other message.
    /// </summary>
    public static ReadOnlySpan<byte> TakeStoredSubject(ReadOnlySpan<byte> replyTo, out ReadOnlySpan<byte> plain)
    {
        plain = replyTo;
        if (!replyTo.StartsWith("$JS.ACK."u8))
        {
            return default;
        }

        // Stream and consumer names may contain '@' too, so search only in the numeric tokens after them.
        var numbers = 0;
        for (var dots = 0; dots < 8 && numbers >= 0; dots++)
        {
            var dot = replyTo[numbers..].IndexOf(SubjectRules.Separator);
            numbers = dot < 0 ? -1 : numbers + dot + 1;
        }

        var at = numbers < 0 ? -1 : replyTo[numbers..].IndexOf((byte)'@');
        if (at < 0)
        {
            return default;
        }

        plain = replyTo[..(numbers + at)];
        return replyTo[(numbers + at + 1)..];
    }
}
