using System.Text;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// Finds the subjects of a channel's messages. NATS Streaming clients give their messages no subject, so these get the channel's name without its account.
/// That name may have blanks and line ends, which a subject cannot; they become underscores.
/// </summary>
public sealed class MessageSubjects(string channel)
{
    private readonly byte[] _name = Encoding.UTF8.GetBytes(DefaultOf(channel));

    /// <summary>The subject of messages that have none in their records.</summary>
    public ReadOnlySpan<byte> Default => _name;

    /// <inheritdoc cref="Default"/>
    public static string DefaultOf(string channel) => ChannelKey.Parse(channel).Name.Replace(' ', '_').Replace('\t', '_').Replace('\r', '_').Replace('\n', '_');

    public ReadOnlySpan<byte> Of(in Record record) => record.Subject.IsEmpty ? _name : record.Subject;
}
