using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class RequestBodiesTests
{
    [Theory]
    [InlineData("{'name':'S','max_msgs':'5'}", "can not unmarshal '5' into field 'max_msgs'")]
    [InlineData("{\r\n 'description': 'café',\r\n 'max_age': '1h'\r\n}", "can not unmarshal '1h' into field 'max_age'")]
    [InlineData("{'retention':'forever','name':'S'}", "can not unmarshal 'forever' into field 'retention'")]
    [InlineData("{'name':['a','b']}", "can not unmarshal ['a','b'] into field 'name'")]
    [InlineData("{'sources':[{},{'opt_start_seq':-1}]}", "can not unmarshal -1 into field 'sources[1].opt_start_seq'")]
    [InlineData("{'persist_mode':'later'}", "can not unmarshal 'later' into field 'persist_mode'")]
    [InlineData("[1]", "expected an object, not [1]")]
    [InlineData("{'name':S}", "malformed at or after offset 8")]
    public void ErrorAboutJson_NamesTheFieldAndTheValue(string body, string reason) => Assert.All([true, false], isStrict => Assert.Equal(
        ApiErrors.InvalidJsonBecause(reason.Replace('\'', '"')),
        RequestBodies.Check(ApiOperation.StreamCreate, Encoding.UTF8.GetBytes(body.Replace('\'', '"')), isStrict)));

    [Fact]
    public void LongValue_IsCut() => Assert.InRange(
        RequestBodies.Check<StreamConfig>(Encoding.UTF8.GetBytes($"{{\"storage\":\"{new string('x', 100_000)}\"}}"))!.Description.Length, 80, 200);
}
