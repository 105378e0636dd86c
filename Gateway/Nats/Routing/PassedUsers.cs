using System.Buffers;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>The user of another server's client.</summary>
/// <param name="Name">The name or key that it logged in with; empty for none.</param>
/// <param name="IsRestricted">Whether it has permissions, which that server has checked.</param>
public sealed record PassedUser(string Name, bool IsRestricted)
{
    /// <summary>Whether no client sent the message: the other server made it, as a stream does that republishes.</summary>
    public bool IsNobody { get; init; }
}

/// <summary>
/// Tells another Bayou server who sent a request of NATS Streaming, because a session belongs to its user. The name travels as the first queue group of the
/// message: no client can write or read it there, it does not count as payload, and an older server finds no such group. Not thread-safe.
/// </summary>
internal sealed class PassedUsers
{
    private const int MaxKnown = 1024;

    /// <summary>A longer name travels as its hash, since a line between servers has a limit.</summary>
    private const int MaxNameBytes = 4096;

    private static readonly byte[] Nobody = [.. SubjectRules.UserGroupPrefix, (byte)'n'];

    private readonly Dictionary<byte[], PassedUser> _users = new(Utf8KeyComparer.Instance);
    private readonly Dictionary<(string Name, bool IsRestricted), byte[]> _words = [];
    private readonly ArrayBufferWriter<byte> _groups = new();

    /// <summary>The value of <see cref="Peer.DiscoverPrefix"/> for a configured prefix; null stands for a server without channels.</summary>
    public static byte[] PrefixOf(string? discoverPrefix) => Encoding.UTF8.GetBytes($"{discoverPrefix ?? "_STAN"}.");

    /// <summary>Returns the queue groups of a message with its user before them, if it has one. The result is valid until the next call.</summary>
    public ReadOnlySpan<byte> Write(IPublisher? publisher, ReadOnlySpan<byte> queueGroups)
    {
        if (publisher is null or Connection { PassedUser.IsNobody: true })
        {
            return Prepend(Nobody, queueGroups);
        }

        (string Name, bool IsRestricted) user = publisher is Connection { PassedUser: { } passed }
            ? (passed.Name, passed.IsRestricted)
            : (publisher.User ?? "", publisher.Rights is not null);
        if (user is ("", false))
        {
            return queueGroups;
        }

        if (!_words.TryGetValue(user, out var word))
        {
            var name = Encoding.UTF8.GetBytes(user.Name);
            var encoded = Base64Url.EncodeToUtf8(name.Length > MaxNameBytes ? SHA256.HashData(name) : name);
            word = [.. SubjectRules.UserGroupPrefix, user.IsRestricted ? (byte)'r' : (byte)'u', .. encoded];
            Remember(_words, user, word);
        }

        return Prepend(word, queueGroups);
    }

    /// <summary>Reads the user from queue groups that begin with <see cref="SubjectRules.UserGroupPrefix"/>; null if it is malformed.</summary>
    public PassedUser? Read(ReadOnlySpan<byte> queueGroups)
    {
        var word = queueGroups[SubjectRules.UserGroupPrefix.Length..(queueGroups.IndexOf((byte)' ') is >= 0 and var end ? end : queueGroups.Length)];
        if (!_users.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(word, out var user) && word is [var kind, .. var name] && Base64Url.IsValid(name))
        {
            user = new PassedUser(Encoding.UTF8.GetString(Base64Url.DecodeFromUtf8(name)), IsRestricted: kind != 'u') { IsNobody = kind == 'n' };
            Remember(_users, word.ToArray(), user);
        }

        return user;
    }

    private ReadOnlySpan<byte> Prepend(byte[] word, ReadOnlySpan<byte> queueGroups)
    {
        if (queueGroups.IsEmpty)
        {
            return word;
        }

        _groups.ResetWrittenCount();
        _groups.Write(word);
        _groups.Write(" "u8);
        _groups.Write(queueGroups);
        return _groups.WrittenSpan;
    }

    private static void Remember<TKey, TValue>(Dictionary<TKey, TValue> known, TKey key, TValue value)
        where TKey : notnull
    {
        if (known.Count == MaxKnown)
        {
            known.Clear();
        }

        known[key] = value;
    }
}
