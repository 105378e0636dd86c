using System.Text;

namespace Bayou.Hosting.Configuration;

/// <summary>Reads text as editors and shells of all systems save it: UTF-8 or UTF-16, with a byte-order mark or without.</summary>
internal static class TextFile
{
    public static string Read(string path) => Decode(File.ReadAllBytes(path));

    public static string Decode(byte[] bytes)
    {
        // A configuration begins with an ASCII character, which in UTF-16 has a zero byte beside it.
        var encoding = bytes switch
        {
            [not 0, 0, ..] => Encoding.Unicode,
            [0, not 0, ..] => Encoding.BigEndianUnicode,
            _ => Encoding.UTF8,
        };
        using var reader = new StreamReader(new MemoryStream(bytes), encoding, detectEncodingFromByteOrderMarks: true);
        return reader.ReadToEnd();
    }
}
