using Bayou.Import;
using Bayou.Postgres.Importing;
using Bayou.TestKit;
using Npgsql;
using Xunit;

namespace Bayou.Unit.Import;

public sealed class SqlSourceTests
{
    [Theory]
    [InlineData("host=db port=5433 user=stan password=it's dbname=old sslmode=verify-full")]
    [InlineData("host = db port = '5433' user=stan password='it\\'s' dbname=old sslmode=verify-full")]
    [InlineData("postgres://stan:it%27s@db:5433/old?sslmode=verify-full")]
    [InlineData("postgresql://stan:it%27s@db:5433/old?sslmode=verify-full")]
    [InlineData("host=db port=5433 user=stan password=it's dbname=old sslmode=verify-full readTimeout=5s WRITETIMEOUT=5s")]
    [InlineData("postgres://stan:it%27s@db:5433/old?sslmode=verify-full&readtimeout=5s&writeTimeout=5s")]
    [InlineData("Host=db;Port=5433;Username=stan;Password=it's;Database=old;SSL Mode=VerifyFull")]
    public void Source_IsUnderstoodInEveryWayThatItIsWritten(string source)
    {
        var settings = new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString(source));
        Assert.Equal(
            ("db", 5433, "stan", "it's", "old", SslMode.VerifyFull),
            (settings.Host, settings.Port, settings.Username, settings.Password, settings.Database, settings.SslMode));
    }

    [Theory]
    [InlineData("host=db search_path=mine")]
    [InlineData("postgres://db/old?search_path=mine")]
    [InlineData("host=db options='-c lock_timeout=5 -c search_path=mine -c work_mem=64'")]
    [InlineData("postgres://db/old?options=--search-path%3Dmine")]
    [InlineData("host=db search_path=mine options=-csearch_path=other")]
    public void SearchPath_IsPassedOn(string source) =>
        Assert.Equal("mine", new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString(source)).SearchPath);

    [Theory]
    [InlineData("host=db options='-c search_path=mine'")]
    [InlineData("postgres://db/old?options=-c%20search_path%3Dmine")]
    [InlineData("postgres://db/old?options=-c+search_path%3Dmine")]
    public void OptionsOfTheSession_ArePassedOn(string source) =>
        Assert.Equal("-c search_path=mine", new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString(source)).Options);

    [Theory]
    [InlineData("user=stan", "far", 5433, "old", SslMode.Allow)]
    [InlineData("postgres:///mine?sslmode=disable", "far", 5433, "mine", SslMode.Disable)]
    [InlineData("host=db", "db", 5432, null, SslMode.Allow)]
    [InlineData("Host=db;Username=stan", "db", 5432, null, SslMode.Allow)]
    [InlineData("Host=/run;Username=stan", "/run", 5432, null, SslMode.Prefer)]
    [InlineData("Host=db;SslMode=Prefer", "db", 5432, null, SslMode.Prefer)]
    public void SourceWithoutAHost_HasItsAddressFromTheEnvironment(string source, string host, int port, string? database, SslMode mode)
    {
        Dictionary<string, string> variables = new() { ["PGHOST"] = "far", ["PGPORT"] = "5433", ["PGDATABASE"] = "old", ["PGSSLMODE"] = "allow" };
        var settings = new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString(source, SslMode.Prefer, variables.GetValueOrDefault));
        Assert.Equal((host, port, database, mode), (settings.Host, settings.Port, settings.Database, settings.SslMode));
    }

    [Theory]
    [InlineData("password='a secret;' dbname=old", "a secret;")]
    [InlineData("password=ab;cd dbname=old", "ab;cd")]
    [InlineData("postgres://stan:a%20b%3Bc@db/old", "a b;c")]
    [InlineData("postgres://stan:p@ss@db/old", "p@ss")]
    [InlineData("postgres://stan:a+b:c@db/old?application_name=a@b", "a+b:c")]
    public void Password_MayHaveAnyCharacter(string source, string password) =>
        Assert.Equal(password, new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString(source)).Password);

    [Theory]
    [InlineData("postgres://stan@db/old", "db")]
    [InlineData("postgres://stan@db:/old? ", "db")]
    [InlineData("postgres://stan@[::1]:5432", "[::1]")]
    [InlineData("postgres://stan@:5432/old", "localhost")]
    [InlineData("postgres://stan:pw@/old?host=/cloudsql/p:r:i", "/cloudsql/p:r:i")]
    [InlineData("user=stan dbname=old", "localhost")]
    public void WhatIsNotSaid_IsAsTheOldDriverHadIt(string source, string host)
    {
        var settings = new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString(source));
        Assert.Equal((host, 5432, "stan"), (settings.Host, settings.Port, settings.Username));
    }

    [Theory]
    [InlineData("", SslMode.Require)]
    [InlineData("sslmode=''", SslMode.Require)]
    [InlineData("sslmode=disable", SslMode.Disable)]
    [InlineData("sslmode=allow", SslMode.Allow)]
    [InlineData("sslmode=allow binary_parameters=yes statement_timeout=30000 TimeZone=UTC sslsni=0", SslMode.Allow)]
    [InlineData("sslmode=prefer", SslMode.Prefer)]
    [InlineData("sslmode=require", SslMode.Require)]
    [InlineData("sslmode=require sslrootcert=/missing.crt", SslMode.Require)]
    [InlineData("sslmode=verify-ca", SslMode.VerifyCA)]
    [InlineData("sslmode=verify-full", SslMode.VerifyFull)]
    [InlineData("sslmode=require host=/run/postgresql", SslMode.Disable)]
    public void Encryption_IsAsTheOldDriverHadIt(string settings, SslMode mode)
    {
        Assert.Equal(mode, new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString($"user=stan {settings}")).SslMode);
    }

    [Theory]
    [InlineData("", SslMode.VerifyCA)]
    [InlineData("sslmode=prefer", SslMode.Prefer)]
    [InlineData("sslmode=require", SslMode.VerifyCA)]
    [InlineData("sslmode=verify-full", SslMode.VerifyFull)]
    public void RootCertificateThatIsThere_IsWhatTheDatabaseIsHeldTo(string settings, SslMode mode)
    {
        using var certificates = new TestCertificates();
        var built = new NpgsqlConnectionStringBuilder(SqlSource.ToConnectionString($"user=stan {settings} sslrootcert={certificates.CaFile}"));
        Assert.Equal((mode, certificates.CaFile), (built.SslMode, built.RootCertificate));
    }

    [Theory]
    [InlineData("", SslMode.Prefer)]
    [InlineData("sslmode=require", SslMode.VerifyCA)]
    public void OwnStore_IsHeldToARootCertificateToo(string settings, SslMode mode)
    {
        using var certificates = new TestCertificates();
        var built = SqlSource.ToConnectionString($"user=stan {settings} sslrootcert={certificates.CaFile}", SslMode.Prefer);
        Assert.Equal(mode, new NpgsqlConnectionStringBuilder(built).SslMode);
    }

    [Theory]
    [InlineData("sslmode=verify-ca sslrootcert=/missing.crt", "/missing.crt")]
    [InlineData("sslmode=always", "verify-full, not \"always\"")]
    public void EncryptionThatCannotBe_IsRefusedWithTheReason(string settings, string reason)
    {
        var refusal = Assert.Throws<SourceException>(() => SqlSource.ToConnectionString($"user=stan {settings}"));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("host=db krbsrvname=stan")]
    [InlineData("postgres://stan:word@db/old?krbsrvname=stan")]
    public void UnknownSetting_IsNamed(string source) =>
        Assert.Contains("krbsrvname", Assert.Throws<SourceException>(() => SqlSource.ToConnectionString(source)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("secret")]
    [InlineData("password=my secret=1")]
    [InlineData("password='secret")]
    [InlineData("password='a' b secret=1")]
    [InlineData("host=db word=secret")]
    [InlineData("postgres://stan:secret/x@db/old")]
    [InlineData("Host=db;Word=secret")]
    public void SourceThatIsNone_IsRefusedWithoutBeingRepeated(string source)
    {
        var refusal = Assert.Throws<SourceException>(() => SqlSource.ToConnectionString(source));
        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }
}
