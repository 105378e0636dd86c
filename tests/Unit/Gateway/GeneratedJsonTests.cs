using System.Buffers.Text;
using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Mqtt;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Protocol;
using Xunit;

namespace Bayou.Unit.Gateway;

/// <summary>The gaps of generated JSON that the compiler does not show: a type that no context lists, one that it cannot write, and a lost default.</summary>
public sealed class GeneratedJsonTests
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Type[] Types =
        [.. new[] { typeof(ReportJson), typeof(Report), typeof(SessionsPage) }.SelectMany(static type => type.Assembly.GetTypes())];

    private static readonly JsonSerializerOptions Reflection = new()
    {
        WriteIndented = true,
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
    };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reports_AreWrittenAsByReflection(bool isFull)
    {
        var reports = (
            from context in Types
            where context.GetCustomAttribute<JsonSourceGenerationOptionsAttribute>()?.GenerationMode == JsonSourceGenerationMode.Serialization
            from property in context.GetProperties()
            where property.PropertyType.IsAssignableTo(typeof(JsonTypeInfo))
            select (JsonTypeInfo)property.GetValue(context.GetProperty("Default")!.GetValue(null))!).ToList();

        Assert.NotEmpty(reports);
        Assert.All(reports, type =>
        {
            var report = Make(type.Type, isFull);
            Assert.Equal(JsonSerializer.Serialize(report, type.Type, Reflection), ReportJson.Indent(report, type));
        });
    }

    [Fact]
    public void EveryAnswerOfAnOperation_IsListed() => Assert.All(
        Types.Where(static type => type.IsSubclassOf(typeof(Report)) && !type.IsAbstract),
        static type => Assert.NotNull(AnswerJson.Default.GetTypeInfo(type)));

    [Fact]
    public void EveryKindOfJwt_IsListed() => Assert.All(
        Types.Where(static type => type.IsClass && type.IsAssignableTo(typeof(IClaims))),
        static type => Assert.NotNull(JwtJson.Default.GetTypeInfo(typeof(Jwt<>).MakeGenericType(type))));

    [Fact]
    public void ClaimsAndBodies_KeepTheirDefaults()
    {
        var claims = typeof(JwtJson).GetProperties().SelectMany(static property => property.PropertyType.GenericTypeArguments)
            .Where(static type => type.Namespace == typeof(JwtJson).Namespace && type.GetConstructor([]) is not null)
            .Where(static type => !type.IsAssignableTo(typeof(IEnumerable)));
        Assert.All(claims, static type =>
        {
            var format = (JsonTypeInfo)typeof(JwtJson).GetMethod(nameof(JwtJson.ToRead))!.MakeGenericMethod(type).Invoke(null, null)!;
            var nulls = new JsonObject(format.Properties.Select(static property => KeyValuePair.Create(property.Name, (JsonNode?)null)));
            AssertDefaults(JsonSerializer.Deserialize("{}", format)!);
            var blanked = JwtReader.WithoutNulls(Encoding.UTF8.GetBytes(nulls.ToJsonString()), mayHaveEmptyItems: false);
            AssertDefaults(JsonSerializer.Deserialize(blanked, format)!);
        });

        // A property that a request lacks is null, false or 0, as in earlier releases.
        Assert.All(
            Operations.All.Where(static operation => operation.Kind == OperationKind.Action),
            static operation => AssertDefaults(RuntimeHelpers.GetUninitializedObject(operation.RequestType)));

        static void AssertDefaults(object read) => Assert.All(read.GetType().GetProperties().Where(static property => property.CanWrite), property =>
            Assert.Equal(property.GetValue(Activator.CreateInstance(read.GetType()))?.ToString(), property.GetValue(read)?.ToString()));
    }

    [Theory]
    [InlineData("""{"typ":null,"alg":"ed25519-nkey"}""")]
    [InlineData("""{"typ":"JWT","alg":null}""")]
    public void HeaderWithNull_IsRefused(string header) => Assert.StartsWith(
        "unexpected", JwtReader.Decode<UserClaims>($"{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(header))}.e30.x", out _), StringComparison.Ordinal);

    /// <summary>An instance with a value in every field or, if it is not to be full, only in those that cannot be null.</summary>
    private static object Make(Type declared, bool isFull) => (Nullable.GetUnderlyingType(declared) ?? declared) switch
    {
        var type when type == typeof(string) => "<é\"\\\n\u2028😀+&>",
        var type when type == typeof(double) => 1e-7,
        var type when type == typeof(DateTimeOffset) => DateTimeOffset.UnixEpoch.AddTicks(10),
        var type when type == typeof(JsonElement) => JsonElement.Parse("""{"a":["\u00e9<",null,{}]}"""),
        var type when type == typeof(JsonObject) => JsonNode.Parse("""{"a":["\u00e9<",null,{}]}""")!,
        { IsEnum: true } type => isFull ? Enum.GetValues(type).Cast<object>().Last() : Enum.ToObject(type, 99),
        { IsPrimitive: true } type => Convert.ChangeType(isFull ? 7 : 0, type, null),
        var type when type.IsAssignableTo(typeof(IEnumerable)) => MakeCollection(type, isFull),
        var type => MakeRecord(type, isFull),
    };

    private static object MakeCollection(Type type, bool isFull)
    {
        if (type.GenericTypeArguments is [var key, var value])
        {
            var map = (IDictionary)Activator.CreateInstance(typeof(Dictionary<,>).MakeGenericType(key, value))!;
            map[Make(key, isFull)] = Make(value, isFull);
            return map;
        }

        var items = Array.CreateInstance(type.GetElementType() ?? type.GenericTypeArguments[0], 1);
        items.SetValue(Make(items.GetType().GetElementType()!, isFull), 0);
        return type.IsInstanceOfType(items) ? items : Activator.CreateInstance(type, items)!;
    }

    private static object MakeRecord(Type type, bool isFull)
    {
        var (record, nullability) = (RuntimeHelpers.GetUninitializedObject(type), new NullabilityInfoContext());
        for (var level = type; level is not null; level = level.BaseType)
        {
            foreach (var field in level.GetFields(Declared).Where(field => isFull || nullability.Create(field).ReadState != NullabilityState.Nullable))
            {
                field.SetValue(record, Make(field.FieldType, isFull));
            }
        }

        return record;
    }
}
