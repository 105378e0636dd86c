using System.Reflection;

namespace Bayou.Unit.Grains.Importing;

/// <summary>Settings of which none has its default, made of the properties that their type has.</summary>
internal static class SampleSettings
{
    public static T Of<T>() => (T)Of(typeof(T), typeof(T).Name);

    private static object Of(Type type, string name) =>
        type == typeof(string) ? name
        : type == typeof(bool) ? true
        : type == typeof(int) ? name.Length
        : type == typeof(long) ? (long)name.Length
        : type == typeof(ulong) ? (ulong)name.Length
        : type == typeof(TimeSpan) ? TimeSpan.FromSeconds(name.Length)
        : type == typeof(byte) ? (byte)name.Length
        : type.IsEnum ? Enum.GetValues(type).GetValue(Enum.GetValues(type).Length - 1)!
        : type.IsArray ? ArrayOf(type.GetElementType()!, name)
        : Filled(type);

    private static Array ArrayOf(Type element, string name)
    {
        var array = Array.CreateInstance(element, 1);
        array.SetValue(Of(element, name), 0);
        return array;
    }

    /// <summary>A record, by its properties or by the parameters of its constructor.</summary>
    private static object Filled(Type type)
    {
        var constructor = type.GetConstructors().MinBy(static candidate => candidate.GetParameters().Length)!;
        var filled = constructor.Invoke([.. constructor.GetParameters().Select(static parameter => Of(parameter.ParameterType, parameter.Name!))]);
        foreach (var property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(static property => property.CanWrite))
        {
            property.SetValue(filled, Of(property.PropertyType, property.Name));
        }

        return filled;
    }
}
