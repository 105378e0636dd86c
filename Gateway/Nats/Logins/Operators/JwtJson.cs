using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>The JSON of JWTs. Claims are never changed, but their properties have <c>set</c>, which <see cref="TakeNullForNothing"/> wraps.</summary>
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
    /// <summary>Made at its first use, since <see cref="Default"/> is set by an initializer of the generated part.</summary>
    private static JsonSerializerOptions Reading =>
        field ??= new(Default.Options) { RespectNullableAnnotations = true, TypeInfoResolver = Default.WithAddedModifier(TakeNullForNothing) };

    public static JsonTypeInfo<T> ToRead<T>() => Reading.GetTypeInfo<T>();

    public static JsonTypeInfo<T> ToWrite<T>() => Default.Options.GetTypeInfo<T>();

    /// <summary>Treats null as the default value of a property, because the NATS tools write empty lists and records as null.</summary>
    private static void TakeNullForNothing(JsonTypeInfo type)
    {
        // The generator takes the claims for nullable, since their type is a parameter.
        foreach (var property in type.Properties.Where(static property => property is { Set: not null, PropertyType.IsValueType: false }
            && (!property.IsSetNullable || property.PropertyType.IsAssignableTo(typeof(IClaims)))))
        {
            var set = property.Set!;
            property.IsSetNullable = true;
            property.Set = (target, value) =>
            {
                if (value is not null)
                {
                    set(target, value);
                }
            };
        }
    }
}
