namespace Bayou.Fuzz.Requests;

/// <summary>Draws the value of a field or a header.</summary>
internal sealed record Value(Func<string> Usual, Func<string> Extreme);

/// <summary>
/// The fields of a JSON object, or the headers of a message. Most faults lie behind the checks, so a draw begins with members that are valid together, and
/// makes only a few of them extreme.
/// </summary>
internal sealed class Shape(Values values, params (string Name, Value Value)[] members)
{
    private readonly Dictionary<string, Value> _members = members.ToDictionary(static member => member.Name, static member => member.Value);

    public static string Json(IEnumerable<KeyValuePair<string, string>> fields) =>
        $"{{{string.Join(',', fields.Select(static field => $"\"{field.Key}\":{field.Value}"))}}}";

    /// <summary>Usual values of some members.</summary>
    public Dictionary<string, string> Usual(params IEnumerable<string> names) => names.ToDictionary(static name => name, name => _members[name].Usual());

    /// <summary>Adds members with usual values, and then makes members extreme: those that are there, or any others.</summary>
    public List<KeyValuePair<string, string>> Vary(Dictionary<string, string> basis, int extras, int extremes, Func<string> misfit)
    {
        var (dice, drawn) = (values.Dice, new Dictionary<string, string>(basis));
        for (var i = 0; i < extras; i++)
        {
            var (name, value) = dice.Pick(members);
            drawn.TryAdd(name, value.Usual());
        }

        List<KeyValuePair<string, string>> repeated = [];
        for (var i = 0; i < extremes; i++)
        {
            var name = drawn.Count > 0 && !dice.OneIn(3) ? dice.Pick([.. drawn.Keys]) : dice.Pick(members).Name;
            var value = dice.OneIn(8) ? misfit() : _members[name].Extreme();
            if (dice.OneIn(12))
            {
                repeated.Add(new(dice.Pick(name, name, name.ToUpperInvariant(), "X-" + name), value));
            }
            else
            {
                drawn[name] = value;
            }
        }

        return dice.OneIn(2) ? [.. drawn, .. repeated] : [.. repeated, .. drawn];
    }

    public string Draw(Dictionary<string, string> basis, int extras, int extremes) => Json(Vary(basis, extras, extremes, values.ExtremeJson));

    /// <summary>This object as the value of a field.</summary>
    public Value Nested(params string[] required) => new(() => Draw(Usual(required), extras: 0, extremes: 0), () => Draw(Usual(required), 1, 1));
}
