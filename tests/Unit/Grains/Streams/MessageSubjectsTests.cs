using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

public sealed class MessageSubjectsTests
{
    [Theory]
    [InlineData("orders.new", "", "orders.new")]
    [InlineData("EAST/orders.new", "", "orders.new")]
    [InlineData("two words.a\r\n\tb", "", "two_words.a___b")]
    [InlineData("EAST/orders.new", "other", "other")]
    public void AMessageWithoutASubject_HasTheNameOfItsChannel(string channel, string subject, string expected)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of(Encoding.UTF8.GetBytes(subject), [], [], [], []));
        foreach (var record in LoggedBatch.Read(builder.Build(producerId: 1, batchNumber: 1)))
        {
            Assert.Equal(expected, Encoding.UTF8.GetString(new MessageSubjects(channel).Of(record)));
        }
    }
}
