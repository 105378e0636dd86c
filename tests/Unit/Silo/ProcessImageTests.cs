using Bayou.Hosting;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class ProcessImageTests
{
    [Theory]
    [InlineData("/usr/share/dotnet/dotnet", "/opt/bayou.dll -p 4222", "/opt/bayou.dll -p 4222")]
    [InlineData("/opt/bayou", "/opt/bayou.dll -p 4222", "-p 4222")]
    [InlineData("/opt/bayou", "/opt/bayou", "")]
    public void Program_IsRestartedWithItsOriginalArguments(string program, string told, string arguments) =>
        Assert.Equal(arguments, string.Join(' ', ProcessImage.ArgumentsFor(program, told.Split(' '))));
}
