using System.Text.Json.Nodes;
using NATS.NKeys;

namespace Bayou.Workloads.Claims;

/// <summary>The operator and the owners of its accounts, with their keys. It draws claims and signs them, and knows no server.</summary>
internal sealed class Issuer
{
    private readonly World _world;
    private readonly Random _random;
    private readonly NKey[] _keys;

    /// <summary>Times of issue only order the JWTs, so they count up from 1970.</summary>
    private long _issued = 1;

    public Issuer(World world, Random random)
    {
        (_world, _random) = (world, random);
        _keys = [new NKey(PrefixByte.Operator, random), new NKey(PrefixByte.Operator, random)];
        (System, Gate) = (new Company("system", random), new Company("gate", random));
        Companies = [.. "abcd"[..random.Next(2, 5)].Select(name => new Company($"{name}", random))];
        (Administrator, Porter) = (NewUser("administrator", System), NewUser("porter", Gate));
        Sentinel = NewUser("sentinel", Gate) with { IsBearer = true };
        SystemJwt = Sign(new AccountJwt(System));
        Sign(new AccountJwt(Gate) { Porter = Porter.Key, OpenToGuests = [.. Companies] });
        foreach (var company in Companies)
        {
            Sign(new AccountJwt(company)
            {
                MayStore = true,
                Signers = [new Signer(company.PlainKey, Scope: null), new Signer(company.ScopedKey, Grants.Draw(random))],
                Exports = [DrawExport(Sharing.Stream), DrawExport(Sharing.Service)],
                Imports =
                [
                    .. from exporter in Companies.Except([company])
                       from subject in (string[])[Sharing.Stream, Sharing.Service]
                       where random.Chance(0.5)
                       select DrawImport(company, exporter, subject),
                ],
            });
        }
    }

    public Company System { get; }

    /// <summary>The account of the auth callout.</summary>
    public Company Gate { get; }

    /// <summary>The accounts of clients.</summary>
    public IReadOnlyList<Company> Companies { get; }

    public AccountJwt SystemJwt { get; }

    public SignedUser Administrator { get; }

    /// <summary>The user of the auth callout service.</summary>
    public SignedUser Porter { get; }

    /// <summary>The user as which guests come, so that the service is asked about them.</summary>
    public SignedUser Sentinel { get; }

    /// <summary>Every JWT of an account that has been signed, oldest first.</summary>
    public List<AccountJwt> Signed { get; } = [];

    public IEnumerable<string> TrustedKeys => _keys.Select(static key => key.Public);

    public string OperatorJwt => _keys[0].Issue(
        "operator", _keys[0].Public, new JsonObject { ["signing_keys"] = new JsonArray(_keys[1].Public), ["system_account"] = System.Key.Public }, issuedAt: 1);

    public AccountJwt LatestOf(Company company) => Signed.FindLast(jwt => jwt.Company == company)!;

    /// <summary>Signs the claims of an account, in a later second than all JWTs so far unless it is <paramref name="isHasty"/>.</summary>
    public AccountJwt Sign(AccountJwt claims, bool isHasty = false)
    {
        Signed.Add(claims.Issue(_random.Pick(_keys), isHasty ? claims.IssuedAt : ++_issued));
        return Signed[^1];
    }

    /// <summary>A JWT that would let everybody in, from an operator who is not trusted or with a wrong signature.</summary>
    public AccountJwt Forge(Company company) =>
        new AccountJwt(company).Issue(new NKey(PrefixByte.Operator, _random), ++_issued, _random.Chance(0.5) ? _keys[0] : null);

    public Deletion Delete(Company company)
    {
        var key = _random.Pick(_keys);
        return new Deletion(company, ++_issued, key.Issue(type: "", key.Public, new JsonObject { ["accounts"] = new JsonArray(company.Key.Public) }, _issued));
    }

    /// <summary>A user who may do everything, whatever its account revokes or allows by default.</summary>
    public SignedUser NewKeeper(Company company) =>
        NewUser("keeper", company) with { IssuedAt = int.MaxValue, Grants = Grants.None with { PublishAllowed = [">"] } };

    public SignedUser DrawUser(string name, Company company)
    {
        var signer = _random.Chance(0.05) ? Gate.Key : _random.Pick(company.Key, company.PlainKey, company.ScopedKey);
        var (isScoped, isGuest) = (signer == company.ScopedKey, _random.Chance(0.2));
        return NewUser(name, company) with
        {
            Signer = signer,
            Expires = DrawEnd(0.15),
            Grants = isScoped ? null : _random.Chance(0.5) ? Grants.None : Grants.Draw(_random),
            IsBearer = !isScoped && !isGuest && _random.Chance(0.3),
            IsGuest = isGuest,
        };
    }

    /// <summary>Draws a change of an account's latest claims, which are not signed yet.</summary>
    public (AccountJwt Claims, string Change) Edit(Company company, IReadOnlyList<SignedUser> users)
    {
        var jwt = LatestOf(company);
        if (company == Gate)
        {
            var revoked = _random.Chance(0.3) ? new(Revocations.None.Until.Add(Sentinel.Key.Public, Sentinel.IssuedAt)) : Revocations.None;
            jwt = jwt with { OpenToGuests = [.. Companies.Where(_ => _random.Chance(0.7))], Revoked = revoked };
            return (jwt, $"admits guests to [{string.Join(' ', jwt.OpenToGuests)}]{(revoked.Until.IsEmpty ? "" : $", and revokes {Sentinel}")}");
        }

        // An account that stayed expired would hide all its other changes.
        jwt = jwt.Expires <= _world.Time.GetUtcNow().ToUnixTimeSeconds() ? jwt with { Expires = 0 } : jwt;
        var (subject, other) = (_random.Pick(Sharing.Stream, Sharing.Service), _random.Pick<Company>([.. Companies.Except([company])]));
        var (user, grants) = (_random.Pick<SignedUser>([.. users.Where(user => user.Company == company)]), Grants.Draw(_random));
        var (key, isForAll) = (_random.Pick(company.PlainKey, company.ScopedKey), _random.Chance(0.15) || user.IsGuest);
        var (signers, keyName) = (jwt.Signers.RemoveAll(signer => signer.Key == key), key == company.PlainKey ? "plain key" : "scoped key");
        var exports = jwt.Exports.RemoveAll(export => export.Subject == subject);
        var imports = jwt.Imports.RemoveAll(import => import.Exporter == other && import.Subject == subject);
        var (export, import) = (DrawExport(subject), DrawImport(company, other, subject));
        var revoking = new Export(subject, NeedsToken: true, new(Revocations.None.Until.Add(isForAll ? "*" : other.Key.Public, _issued)));
        var isScoped = key == company.ScopedKey || _random.Chance(0.2);
        return _random.Next(16) switch
        {
            0 or 1 => (jwt with { Revoked = new(jwt.Revoked.Until.SetItem(isForAll ? "*" : user.Key.Public, user.IssuedAt)) },
                $"revokes {user}{(isForAll ? " and all before" : "")}"),
            2 => (jwt with { Revoked = Revocations.None }, "takes its revocations back"),
            3 => (jwt with { Signers = signers }, $"drops its {keyName}"),
            4 or 5 => (jwt with { Signers = signers.Add(new Signer(key, isScoped ? grants : null)) }, $"has its {keyName}{(isScoped ? $" for {grants}" : "")}"),
            6 => (jwt with { Defaults = grants }, $"allows by default {grants}"),
            7 => (jwt with { RefusesBearers = !jwt.RefusesBearers }, jwt.RefusesBearers ? "takes bearers" : "refuses bearers"),
            8 => (jwt with { Expires = DrawEnd(0.6) }, "changes its expiry"),
            9 => (jwt with { Exports = exports }, $"does not export {subject}"),
            10 or 11 => (jwt with { Exports = exports.Add(export) }, $"exports {subject} {(export.NeedsToken ? "for tokens" : "to all")}"),
            12 => (jwt with { Exports = exports.Add(revoking) }, $"revokes the tokens for {subject} of {(isForAll ? "all" : other)}"),
            13 => (jwt with { Imports = imports }, $"does not import {subject} from {other}"),
            _ => (jwt with { Imports = imports.Add(import) }, $"imports {subject} from {other}"),
        };
    }

    private SignedUser NewUser(string name, Company company) => new(name, company, new NKey(PrefixByte.User, _random), company.Key, ++_issued);

    private Export DrawExport(string subject) => new(subject, NeedsToken: _random.Chance(0.6), Revocations.None);

    private Import DrawImport(Company importer, Company exporter, string subject)
    {
        var named = _random.Pick(exporter.Key, exporter.Key, exporter.PlainKey, exporter.PlainKey, exporter.ScopedKey);
        var (signer, expires) = (_random.Chance(0.1) ? importer.Key : named, DrawEnd(0.15));
        var claims = new JsonObject
        {
            ["subject"] = subject, ["kind"] = Sharing.KindOf(subject), ["issuer_account"] = named == exporter.Key ? "" : exporter.Key.Public,
        };
        var token = new Activation(signer.Issue("activation", importer.Key.Public, claims, ++_issued, expires, named), signer, _issued, expires);
        return new Import(exporter, subject, _random.Chance(0.9) ? token : null);
    }

    private long DrawEnd(double share) => _random.Chance(share) ? (_world.Time.GetUtcNow() + _random.Seconds(8, 80)).ToUnixTimeSeconds() : 0;
}
