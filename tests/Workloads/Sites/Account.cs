using System.Text.Json.Nodes;

namespace Bayou.Workloads.Sites;

/// <summary>An account, which all sites of a world have.</summary>
public sealed class Account
{
    public const string GlobalName = "$G";

    public Account(string name)
    {
        Name = name;
        Owner = IsGlobal ? new Login(this, entry: null) : AddUser($"owner-{name}");
    }

    public string Name { get; }

    /// <summary>Whether it is the account of clients without a login. It has no block, so no users, limits or imports.</summary>
    public bool IsGlobal => Name == GlobalName;

    /// <summary>Its block in <c>accounts</c>.</summary>
    public JsonObject Settings { get; } = [];

    /// <summary>A user without restrictions.</summary>
    public Login Owner { get; }

    /// <summary>Adds a user. Names are unique in the whole world.</summary>
    public Login AddUser(string name, JsonObject? permissions = null)
    {
        if (IsGlobal)
        {
            throw new InvalidOperationException("A world without accounts has no users.");
        }

        var entry = new JsonObject { ["user"] = name, ["password"] = $"secret-of-{name}" };
        if (permissions is not null)
        {
            entry["permissions"] = permissions;
        }

        Settings.List("users").Add(entry);
        return new Login(this, entry);
    }

    /// <summary>Name of a stream or channel as the operator's commands take it.</summary>
    public string Qualify(string name) => IsGlobal ? name : $"{Name}/{name}";

    public override string ToString() => Name;
}
