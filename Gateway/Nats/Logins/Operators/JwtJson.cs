using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>The JSON of JWTs. Claims are never changed, but their properties have <c>set</c>, so that those left out keep their defaults.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    PropertyNameCaseInsensitive = true, // As in Go. A restriction whose name is not recognised would be left out.
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(Jwt<AccountClaims>))]
[JsonSerializable(typeof(Jwt<ActivationClaims>))]
[JsonSerializable(typeof(Jwt<CalloutRequestClaims>))]
[JsonSerializable(typeof(Jwt<CalloutResponseClaims>))]
[JsonSerializable(typeof(Jwt<DeletionClaims>))]
[JsonSerializable(typeof(Jwt<OperatorClaims>))]
[JsonSerializable(typeof(Jwt<UnreadAccountClaims>))]
[JsonSerializable(typeof(Jwt<UserClaims>))]
[JsonSerializable(typeof(JwtReader.Header))]
[JsonSerializable(typeof(SigningKeyConverter.Scope))]
[JsonSerializable(typeof(string[]))]
internal sealed partial class JwtJson : JsonSerializerContext
{
    /// <summary>
    /// Made at its first use, since <see cref="Default"/> is set by an initializer of the generated part. <see cref="JwtReader.WithoutNulls"/> leaves a
    /// trailing comma where the last property was null.
    /// </summary>
    private static JsonSerializerOptions Reading => field ??= new(Default.Options) { RespectNullableAnnotations = true, AllowTrailingCommas = true };

    public static JsonTypeInfo<T> ToRead<T>() => Reading.GetTypeInfo<T>();

    public static JsonTypeInfo<T> ToWrite<T>() => Default.Options.GetTypeInfo<T>();
}
