using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.JetStream;

/// <summary>Rules for names and subjects in a configuration.</summary>
internal static class SubjectNames
{
    /// <summary>Longest name of a stream or a consumer, in bytes.</summary>
    public const int MaxNameBytes = 255;

    private static readonly SearchValues<char> NotInNames = SearchValues.Create(" \t\r\n\f.*>");

    /// <summary>Whether the name can be one token of a subject.</summary>
    public static bool IsName(string name) => name.Length > 0 && !name.AsSpan().ContainsAny(NotInNames);

    public static bool IsSubject(string subject) => SubjectRules.IsValid(Encoding.UTF8.GetBytes(subject));

    public static bool IsLiteral(string subject) => SubjectRules.IsLiteral(Encoding.UTF8.GetBytes(subject));

    /// <summary>Whether any subject matches a pattern in both lists.</summary>
    public static bool Overlap(IReadOnlyList<string> some, IReadOnlyList<string> others) =>
        some.Any(one => others.Any(other => ChannelPattern.Overlap(one, other)));

    /// <summary>The first two subjects of a list that overlap; null if none do.</summary>
    public static (string One, string Other)? FindOverlap(IReadOnlyList<string> subjects)
    {
        for (var i = 0; i < subjects.Count; i++)
        {
            for (var j = i + 1; j < subjects.Count; j++)
            {
                if (ChannelPattern.Overlap(subjects[i], subjects[j]))
                {
                    return (subjects[i], subjects[j]);
                }
            }
        }

        return null;
    }

    /// <summary>Bytes of all keys and values.</summary>
    public static int CountBytes(IReadOnlyDictionary<string, string>? metadata) =>
        metadata?.Sum(static pair => Encoding.UTF8.GetByteCount(pair.Key) + Encoding.UTF8.GetByteCount(pair.Value)) ?? 0;

    /// <summary>The eight letters and digits that stand for a server's or an account's name in nats-server.</summary>
    public static string Hash(string name) => string.Create(8, SHA256.HashData(Encoding.UTF8.GetBytes(name)), static (id, hash) =>
    {
        const string Characters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
        for (var i = 0; i < id.Length; i++)
        {
            id[i] = Characters[hash[i] % Characters.Length];
        }
    });
}
