using System.Text;
using System.Text.Json;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;
using Microsoft.Extensions.Configuration;

namespace Bayou.Hosting.Configuration;

/// <summary>
/// Settings that .NET hosts read besides a server's own file: the section <c>Bayou</c> of <c>appsettings.json</c> in the working directory, and environment
/// variables that begin with <c>BAYOU__</c>. Their values have no types; each is read as its option needs.
/// </summary>
internal static class HostLayers
{
    private const string SettingsFile = "appsettings.json";
    private const string Section = "Bayou";
    private const string VariablePrefix = "BAYOU__";

    /// <summary>Applies appsettings.json, then the environment variables, to the options.</summary>
    public static ServerOptions Apply(ServerOptions options, SchemaReader reader, ConfigurationEnvironment environment)
    {
        var settings = ToMap(ReadSettings(environment, reader.Report).GetSection(Section), path => new SourceLocation($"{SettingsFile} {path}"));
        options = reader.Read(RootSchema.Root, settings, options);

        var variables = ToMap(
            ReadVariables(environment),
            path => new SourceLocation($"environment variable {VariablePrefix}{path.Replace(":", "__", StringComparison.Ordinal)}"));
        return reader.Read(RootSchema.Root, variables, options);
    }

    private static IConfigurationRoot ReadSettings(ConfigurationEnvironment environment, ConfigReport report)
    {
        var builder = new ConfigurationBuilder();
        if (!environment.HasFile(SettingsFile))
        {
            return builder.Build();
        }

        try
        {
            builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(environment.ReadFile(SettingsFile))));
            return builder.Build();
        }
        catch (Exception failure) when (failure is FileNotFoundException or DirectoryNotFoundException)
        {
            // The file is optional.
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or FormatException or JsonException or InvalidDataException)
        {
            report.AddError(new SourceLocation(SettingsFile), (failure.InnerException ?? failure).Message);
        }

        return new ConfigurationBuilder().Build();
    }

    private static IConfigurationRoot ReadVariables(ConfigurationEnvironment environment) => new ConfigurationBuilder()
        .AddInMemoryCollection(
            from variable in environment.Variables
            where variable.Key.StartsWith(VariablePrefix, StringComparison.OrdinalIgnoreCase)
            orderby variable.Key
            select new KeyValuePair<string, string?>(variable.Key[VariablePrefix.Length..].Replace("__", ":", StringComparison.Ordinal), variable.Value))
        .Build();

    /// <summary>Converts a section of flat keys into a tree of untyped texts.</summary>
    private static ConfigMap ToMap(IConfiguration section, Func<string, SourceLocation> location)
    {
        var map = new ConfigMap();
        foreach (var child in section.GetChildren())
        {
            map.Set(new ConfigEntry(child.Key, location(child.Path), ToValue(child, location)));
        }

        return map;
    }

    /// <summary>A section whose keys are all numbers is an array.</summary>
    private static ConfigValue ToValue(IConfigurationSection section, Func<string, SourceLocation> location)
    {
        // The depth comes from a name, which may be of any length. No option lies this deep, so the part above is reported as unknown.
        var children = section.Path.AsSpan().Count(':') < ConfigParser.MaxDepth ? section.GetChildren().ToList() : [];
        if (children.Count == 0)
        {
            return SecretKeys.TextFor(section.Key, section.Value ?? "");
        }

        return children.TrueForAll(static child => child.Key.All(char.IsAsciiDigit))
            ? new ConfigArray([.. children.Select(child => ToValue(child, location))])
            : ToMap(section, location);
    }
}
