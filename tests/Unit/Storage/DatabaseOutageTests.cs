using Bayou.Storage.Postgres;
using Npgsql;
using Xunit;

namespace Bayou.Unit.Storage;

public sealed class DatabaseOutageTests
{
    private readonly List<string> _log = [];
    private readonly DatabaseOutage _outage;

    public DatabaseOutageTests() => _outage = new DatabaseOutage(_log.Add, () => _log.Add("found"));

    [Fact]
    public void Reasons_AreNamedOnceEach_ButNotAConnectionThatBroke()
    {
        Fail("57P01");
        Fail("28P01");
        Fail("28P01");
        Fail("25006");
        Fail("28P01");
        _outage.End();
        _outage.End();
        Assert.Equal(["28P01: x", "25006: x", "found"], _log);
    }

    [Fact]
    public void ConnectionThatIsRestoredAtOnce_IsNotLogged()
    {
        Fail("57P01");
        _outage.End();
        Assert.Empty(_log);
    }

    private void Fail(string state) => _outage.Note(new PostgresException("x", "FATAL", "FATAL", state));
}
