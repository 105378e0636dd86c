using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Reads the JSON of CONNECT. Names are matched in any case, null and unknown fields change nothing, a wrong type is an error. Invalid characters,
/// from another encoding for example, become U+FFFD.
/// </summary>
internal static partial class ConnectReader
{
    /// <summary>Reads on top of the current options, because a second CONNECT keeps the fields that it omits.</summary>
    public static bool TryRead(ReadOnlySpan<byte> json, ref ConnectOptions options)
    {
        try
        {
            var reader = new Utf8JsonReader(IsWellFormed(json) ? json : Mend(json));
            if (!reader.Read())
            {
                return false;
            }

            if (reader.TokenType == JsonTokenType.Null)
            {
                return !reader.Read();
            }

            if (reader.TokenType != JsonTokenType.StartObject)
            {
                return false;
            }

            var read = options;
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var name = reader.GetString()!.ToLowerInvariant();
                reader.Read();
                if (reader.TokenType == JsonTokenType.Null)
                {
                    continue;
                }

                read = ReadField(name, ref reader, read);
            }

            if (reader.Read())
            {
                return false;
            }

            options = read;
            return true;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            // The reader throws these for invalid JSON or a wrong type, which is the client's mistake.
            return false;
        }
    }

    private static bool IsWellFormed(ReadOnlySpan<byte> json) => Utf8.IsValid(json) && json.IndexOf("\\u"u8) < 0;

    /// <summary>Replaces invalid UTF-8 bytes and unpaired surrogate escapes.</summary>
    private static byte[] Mend(ReadOnlySpan<byte> json)
    {
        var text = new StringBuilder(json.Length);
        while (!json.IsEmpty)
        {
            // One replacement character per invalid byte, as in nats-server.
            var isCharacter = Rune.DecodeFromUtf8(json, out var character, out var length) == OperationStatus.Done;
            text.Append(character);
            json = json[(isCharacter ? length : 1)..];
        }

        return Encoding.UTF8.GetBytes(Escapes().Replace(text.ToString(), static escape => escape.Groups["half"].Success ? "\uFFFD" : escape.Value));
    }

    [GeneratedRegex("""\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}|(?<half>\\u[dD][89a-fA-F][0-9a-fA-F]{2})|\\.""",
        RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture)]
    private static partial Regex Escapes();

    private static ConnectOptions ReadField(string name, ref Utf8JsonReader reader, ConnectOptions options)
    {
        switch (name)
        {
            case "verbose": return options with { Verbose = reader.GetBoolean() };
            case "pedantic": return options with { Pedantic = reader.GetBoolean() };
            case "echo": return options with { Echo = reader.GetBoolean() };
            case "headers": return options with { Headers = reader.GetBoolean() };
            case "no_responders": return options with { NoResponders = reader.GetBoolean() };
            case "protocol": return options with { Protocol = reader.GetInt32() };
            case "name": return options with { Name = reader.GetString() };
            case "lang": return options with { Language = reader.GetString() };
            case "version": return options with { Version = reader.GetString() };
            case "user": return options with { User = reader.GetString() };
            case "pass": return options with { Password = reader.GetString() };
            case "auth_token": return options with { AuthToken = reader.GetString() };
            case "account": return options with { Account = reader.GetString() };
            case "new_account": return options with { NewAccount = reader.GetBoolean() };
            case "tls_required":
                reader.GetBoolean();
                return options;
            case "nkey": return options with { NKey = reader.GetString() };
            case "proxy_sig": return options with { ProxySignature = reader.GetString() };
            case "sig": return options with { Signature = reader.GetString() };
            case "jwt": return options with { Jwt = reader.GetString() };
            default:
                reader.Skip();
                return options;
        }
    }
}
