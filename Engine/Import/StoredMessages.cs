using Bayou.Import.Wire;

namespace Bayou.Import;

/// <summary>Reads a channel's messages from the store, each with its file and offset, and reports damage.</summary>
internal delegate IEnumerable<(MsgProto Message, string Place, long Offset)> StoredMessages(Action<Damage> report);
