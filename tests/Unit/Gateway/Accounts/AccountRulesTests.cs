using Bayou.Unit.Silo;
using Xunit;

namespace Bayou.Unit.Gateway.Accounts;

/// <summary>Rules for exports, imports and mappings of accounts.</summary>
public sealed class AccountRulesTests
{
    [Theory]
    [InlineData("exports: [ { stream: a } ]", "imports: [ { stream: { account: A, subject: a } } ]", null)]
    [InlineData("exports: [ { stream: 'a.>' } ]", "imports: [ { stream: { account: A, subject: 'a.*' }, prefix: x } ]", null)]
    [InlineData("exports: [ { stream: a, accounts: [ B ] } ]", "imports: [ { stream: { account: A, subject: a } } ]", null)]
    [InlineData("exports: [ { stream: '*.a', account_token_position: 1 } ]", "imports: [ { stream: { account: A, subject: B.a } } ]", null)]
    [InlineData("exports: [ { stream: '*.a', account_token_position: 1 } ]", "imports: [ { stream: { account: A, subject: '*.a' } } ]",
        "account \"B\", import of stream \"*.a\": account \"A\" does not export it to \"B\"")]
    [InlineData("exports: [ { stream: a, accounts: [ A ] } ]", "imports: [ { stream: { account: A, subject: a } } ]",
        "account \"A\" does not export it to \"B\"")]
    [InlineData("exports: [ { stream: a } ]", "imports: [ { service: { account: A, subject: a } } ]", "does not export it to \"B\"")]
    [InlineData("exports: [ { service: 'a.*' } ]", "imports: [ { service: { account: A, subject: 'a.>' } } ]", "does not export it to \"B\"")]
    [InlineData("", "imports: [ { service: { account: C, subject: a } } ]", "import of service \"a\": unknown account \"C\"")]
    [InlineData("exports: [ { service: a, accounts: [ C ] } ]", "", "export of service \"a\": unknown account \"C\"")]
    [InlineData("exports: [ { service: a, accounts: [ ] } ]", "imports: [ { service: { account: A, subject: a } } ]", null)]
    [InlineData("exports: [ { service: a, stream: b } ]", "", "an export can have stream or service, not both")]
    [InlineData("exports: [ { service: a, response: two } ]", "", "response must be singleton, stream or chunked, not \"two\"")]
    [InlineData("exports: [ { stream: 'a.*' } ]", "imports: [ { stream: { account: A, subject: 'a.*' }, to: b } ]",
        "each wildcard needs a place in the new subject")]
    [InlineData("exports: [ { service: a }, { service: b } ]",
        "imports: [ { service: { account: A, subject: a }, to: x }, { service: { account: A, subject: b }, to: x } ]", "it is imported twice")]
    [InlineData("exports: [ { service: a } ], imports: [ { service: { account: B, subject: b }, to: a } ]",
        "exports: [ { service: b } ], imports: [ { service: { account: A, subject: a }, to: b } ]", "the imports form a loop")]
    [InlineData("exports: [ { stream: '>' } ], imports: [ { stream: { account: A, subject: '>' }, prefix: x } ]", "", null)]
    [InlineData("exports: [ { stream: '>' } ], imports: [ { stream: { account: B, subject: '>' }, prefix: b } ]",
        "exports: [ { stream: '>' } ], imports: [ { stream: { account: A, subject: '>' }, prefix: a } ]", null)]
    [InlineData("mappings: { a: b, 'c.*': [ { dest: 'd.$1', weight: 50% }, { destination: e, weight: 50 } ] }", "", null)]
    [InlineData("mappings: { a: [ { dest: b, weight: 60 }, { dest: c, weight: 50 } ] }", "", "weights add up to more than 100")]
    [InlineData("mappings: { a: { dest: b } }", "", "weight is missing for the destination \"b\"")]
    [InlineData("mappings: { a: 'b.$1' }", "", "wildcard index out of range in $1")]
    public void Configuration_IsRefusedForWhatItCannotMean(string first, string second, string? problem)
    {
        var result = Loading.LoadText($"accounts {{\n A {{ {first} }}\n B {{ {second} }}\n}}");
        if (problem is null)
        {
            Loading.Valid(result);
        }
        else
        {
            Assert.Contains(Loading.Errors(result), error => error.EndsWith(problem, StringComparison.Ordinal));
        }
    }
}
