using System.Globalization;
using System.Text;
using System.Text.Json;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Shared.Headers;

/// <summary>
/// Finds the key by which messages are ordered: the subject, some of its tokens, a header, or a field of a JSON payload. Messages that lack it share the empty
/// key. One thread at a time.
/// </summary>
public sealed class MessageKey
{
    /// <summary>The forms of the setting, in words.</summary>
    public const string Forms = "subject, tokens:2,3, header:Name or json:field";

    private const int MaxLength = 256;

    private readonly int[] _tokens = [];
    private readonly byte[]? _header;
    private readonly byte[][] _path = [];
    private byte[] _joined = [];

    private MessageKey(int[] tokens) => _tokens = tokens;

    private MessageKey(byte[] header) => _header = header;

    private MessageKey(byte[][] path) => _path = path;

    /// <summary>Parses a setting; null if it has none of the <see cref="Forms"/>.</summary>
    public static MessageKey? Parse(string text) => text.Length > MaxLength ? null : text.Split(':', 2) switch
    {
        ["subject"] => new(tokens: []),
        ["tokens", var list] when Array.ConvertAll(list.Split(','), ReadPlace) is var tokens && !tokens.Contains(0) => new(tokens),
        ["header", { Length: > 0 } name] when name.All(static letter => letter is > ' ' and <= '~' and not ':') => new(Encoding.ASCII.GetBytes(name)),
        ["json", var path] when path.Split('.') is var names && !names.Contains("") => new(Array.ConvertAll(names, Encoding.UTF8.GetBytes)),
        _ => null,
    };

    /// <summary>The key of a stored message, valid until the next call.</summary>
    public ReadOnlySpan<byte> Find(in Record message, MessageSubjects subjects, RecordEncryption encryption) =>
        _header is not null ? HeaderBlock.Find(encryption.OpenHeaders(message.Headers), _header)
        : _path.Length > 0 ? encryption.TryOpenPayload(message.Payload, message.IsEncrypted, out var payload) ? FindField(payload) : []
        : _tokens.Length > 0 ? Join(subjects.Of(message))
        : subjects.Of(message);

    private static int ReadPlace(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var place) ? place : 0;

    private static ReadOnlySpan<byte> TokenAt(ReadOnlySpan<byte> subject, int place)
    {
        foreach (var token in subject.Split((byte)'.'))
        {
            if (--place == 0)
            {
                return subject[token];
            }
        }

        return [];
    }

    /// <summary>Moves a reader from the start of an object to the value of one of its properties.</summary>
    private static bool TryEnter(ref Utf8JsonReader reader, byte[] name)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            return false;
        }

        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals(name))
            {
                return reader.Read();
            }

            reader.Skip();
        }

        return false;
    }

    private ReadOnlySpan<byte> Join(ReadOnlySpan<byte> subject)
    {
        var length = 0;
        foreach (var place in _tokens)
        {
            var token = TokenAt(subject, place);
            token.CopyTo(Reserve(length + token.Length + 1)[length..]);
            length += token.Length;
            _joined[length++] = (byte)'.';
        }

        return _joined.AsSpan(0, length - 1);
    }

    private ReadOnlySpan<byte> FindField(ReadOnlySpan<byte> payload)
    {
        try
        {
            // The reader does not recurse: a level of nesting costs it one bit.
            var reader = new Utf8JsonReader(payload, new JsonReaderOptions { MaxDepth = int.MaxValue });
            var isFound = payload.TrimStart(" \t\r\n"u8) is [(byte)'{', ..] && reader.Read();
            foreach (var name in _path)
            {
                isFound = isFound && TryEnter(ref reader, name);
            }

            if (!isFound || reader.TokenType is not (JsonTokenType.String or JsonTokenType.Number))
            {
                return [];
            }

            // Publishers differ in what they escape.
            var plain = reader.ValueIsEscaped ? Reserve(reader.ValueSpan.Length) : [];
            return reader.ValueIsEscaped ? plain[..reader.CopyString(plain)] : reader.ValueSpan;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // A payload that is no JSON has no field.
            return [];
        }
    }

    private Span<byte> Reserve(int length)
    {
        if (_joined.Length < length)
        {
            Array.Resize(ref _joined, 2 * length);
        }

        return _joined;
    }
}
