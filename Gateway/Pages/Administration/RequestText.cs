using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.SystemServices.Monitoring;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Reads and writes the requests of all operations. An <see cref="ActionBody"/> is JSON, and every other request is a query. In both, the names are those of
/// the properties in snake case.
/// </summary>
public static class RequestText
{
    internal const int MaxBytes = 64 * 1024;

    private static readonly JsonSerializerOptions Bodies = new(BodyJson.Default.Options)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        TypeInfoResolver = BodyJson.Default.WithAddedModifier(AcceptMissingProperties).WithAddedModifier(LeaveOutFalse),
    };

    /// <summary>The word for a value of an enum in a query.</summary>
    public static string NameOf(Enum value) => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    internal static string NameOf(PropertyInfo property) => JsonNamingPolicy.SnakeCaseLower.ConvertName(property.Name);

    internal static IEnumerable<PropertyInfo> PropertiesOf(Type request) => request.GetProperties().Where(static property => property.CanWrite);

    internal static bool IsRequired(PropertyInfo property) => property.IsDefined(typeof(RequiredMemberAttribute));

    /// <summary>Reads a time that begins with its year, as in 2026-01-31T14:00Z; without a zone it is UTC.</summary>
    internal static bool TryReadTime(string text, out DateTimeOffset time)
    {
        time = default;
        return text is [_, _, _, _, '-', ..] && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out time);
    }

    /// <summary>Leaves out what is null or false, since an older server refuses a property that it does not know.</summary>
    internal static string Write(object request)
    {
        if (request is ActionBody)
        {
            return JsonSerializer.Serialize(request, Bodies.GetTypeInfo(request.GetType()));
        }

        return "?" + string.Join(
            '&',
            from property in PropertiesOf(request.GetType())
            let value = property.GetValue(request)
            where value is not (null or false)
            select $"{NameOf(property)}={Uri.EscapeDataString(WriteValue(value))}");
    }

    /// <summary>Reads the payload of a request at the client port.</summary>
    /// <exception cref="RequestRefusedException">The request is invalid.</exception>
    internal static object Read(Operation operation, string text) => operation.Kind == OperationKind.Action
        ? ReadBody(operation.RequestType, new MemoryStream(Encoding.UTF8.GetBytes(text)))
        : ReadQuery(operation.RequestType, new QueryCollection(QueryHelpers.ParseQuery(text.TrimStart('?'))));

    /// <summary>An empty parameter counts as missing, an unknown one is ignored, and of a repeated one the first value counts.</summary>
    /// <exception cref="RequestRefusedException">The query is invalid.</exception>
    internal static object ReadQuery(Type type, IQueryCollection query)
    {
        var request = Activator.CreateInstance(type)!;
        foreach (var property in PropertiesOf(type))
        {
            var name = NameOf(property);
            if (query[name] is [{ Length: > 0 } text, ..])
            {
                property.SetValue(request, ReadValue(property, name, text));
            }
            else if (IsRequired(property))
            {
                throw Invalid($"The request lacks {name}");
            }
        }

        return request;
    }

    /// <exception cref="RequestRefusedException">The body is invalid.</exception>
    internal static object ReadBody(Type type, MemoryStream body)
    {
        try
        {
            using var document = JsonDocument.Parse(body, new JsonDocumentOptions { AllowDuplicateProperties = false });

            // JSON can hold half of a surrogate pair, which no string is made of. Writing finds that now, also in the parts that are parsed only later.
            using var nowhere = new Utf8JsonWriter(Stream.Null);
            document.WriteTo(nowhere);

            var request = document.Deserialize(Bodies.GetTypeInfo(type)) ?? throw new JsonException("The body is null.");
            RequireProperties(type, document.RootElement);
            return request;
        }
        catch (JsonException exception) when (exception.Path is ['$', '.', .. var property])
        {
            throw InvalidBody(type, $"There is no property {property}, or its value is of the wrong type.");
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            throw InvalidBody(type);
        }
    }

    internal static RequestRefusedException InvalidBody(Type type, string reason = "The body is no JSON object of the allowed properties.") =>
        Invalid(reason, [.. PropertiesOf(type).Select(NameOf)]);

    private static RequestRefusedException Invalid(string reason, IReadOnlyList<string>? allowed = null) =>
        new(StatusCodes.Status400BadRequest, reason, allowed);

    /// <summary>The serializer's own check would take null for a value, and could not name the property in our words.</summary>
    private static void AcceptMissingProperties(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            property.IsRequired = false;
        }
    }

    private static void LeaveOutFalse(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.Where(static property => property.PropertyType == typeof(bool)))
        {
            property.ShouldSerialize = static (_, value) => value is true;
        }
    }

    /// <summary>Begins with the properties of the base type, so that a missing stream is named before its consumer.</summary>
    private static void RequireProperties(Type type, JsonElement body)
    {
        var required = PropertiesOf(type).Where(IsRequired).GroupBy(static property => property.DeclaringType).Reverse().SelectMany(static level => level);
        foreach (var name in required.Select(NameOf))
        {
            if (!body.TryGetProperty(name, out var value) || value.ValueKind == JsonValueKind.Null)
            {
                throw Invalid($"The request lacks {name}.", [name]);
            }
        }
    }

    private static string WriteValue(object value) => value switch
    {
        true => "1",
        Enum choice => NameOf(choice),
        DateTimeOffset time => time.ToString("O", CultureInfo.InvariantCulture),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private static object ReadValue(PropertyInfo property, string name, string text)
    {
        var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        var parameter = new QueryCollection(new Dictionary<string, StringValues>(StringComparer.Ordinal) { [name] = text });
        try
        {
            return type switch
            {
                _ when type == typeof(string) => text,
                _ when type == typeof(bool) => parameter.GetBool(name),
                _ when type == typeof(ulong) => parameter.GetUlong(name),
                _ when type == typeof(int) => CheckRange(property, name, parameter.GetInt(name)),
                _ when type == typeof(DateTimeOffset) =>
                    TryReadTime(text, out var time) ? time : throw Invalid($"\"{text}\" is no time such as 2026-01-31T14:00Z"),
                { IsEnum: true } => ReadChoice(type, property.GetCustomAttribute<UnknownChoiceAttribute>()?.Text ?? $"There is no {name}", text),
                _ => throw new NotSupportedException($"A query cannot have a {type}."),
            };
        }
        catch (MonitoringQueryException exception)
        {
            throw Invalid(exception.Message);
        }
    }

    private static int CheckRange(PropertyInfo property, string name, int value) =>
        property.GetCustomAttribute<RangeAttribute>() is { Minimum: int least, Maximum: int most } && (value < least || value > most)
            ? throw Invalid($"The {name} is between {least} and {most}")
            : value;

    private static Enum ReadChoice(Type type, string unknown, string text)
    {
        var choices = Enum.GetValues(type).Cast<Enum>().ToList();
        return choices.Find(choice => NameOf(choice) == text)
            ?? throw Invalid($"{unknown} \"{text}\". Allowed are: {string.Join(", ", choices.Select(NameOf))}");
    }
}

/// <summary>The beginning of the error for a value that an enum lacks, where "There is no" and the parameter's name would make no sentence.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class UnknownChoiceAttribute(string text) : Attribute
{
    public string Text => text;
}
