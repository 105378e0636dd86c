using System.Text;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Operators;
using NATS.NKeys;

namespace Bayou.Gateway.Logins;

/// <summary>With a JWT: its account must have signed it, and the user what it was told, unless the JWT is enough.</summary>
internal sealed record JwtAttempt(string Jwt, string Issuer, string User, bool IsBearer, string? Nonce, string? Signature, UserRules? Rules)
    : LoginAttempt(Rules)
{
    public override string? Login => User;

    public override bool IsTrue() => UserKey.TryParse(User) is { } key && JwtReader.IsSigned(Jwt, Issuer, PrefixByte.Account)
        && (IsBearer || (Nonce is not null && Signature is not null && key.HasSigned(Encoding.ASCII.GetBytes(Nonce), Signature)));
}
