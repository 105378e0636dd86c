using System.Security.Cryptography;
using System.Text;

namespace Bayou.Gateway.Protocol;

/// <summary>The eight characters by which nats-server refers to a name in subjects and ids.</summary>
public static class NameHash
{
    public static string Of(string name) => string.Create(8, SHA256.HashData(Encoding.UTF8.GetBytes(name)), static (id, hash) =>
    {
        const string Characters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
        for (var i = 0; i < id.Length; i++)
        {
            id[i] = Characters[hash[i] % Characters.Length];
        }
    });
}
