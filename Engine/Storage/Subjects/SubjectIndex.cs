using System.Diagnostics.CodeAnalysis;

namespace Bayou.Storage.Subjects;

/// <summary>
/// Which messages a channel holds under each subject: sequence and size of each, in order.
///
///   branches ── up to 256 pages each ── about 2 KiB: shared prefix    │ rest of subject, messages │ rest of subject, messages │ ...
///                                                                                      └── too many for a page: blocks of their own
///
/// Subjects are sorted, so the matches of a wildcard lie together after its literal prefix, and neighbours share most of their bytes. With that and
/// delta-encoded sequences, a 20-byte subject with one message takes 35 bytes, where a dictionary takes more than 100. Two levels above the pages are
/// enough for more subjects than fit into memory. Each level knows the range of its sequences: retention finds the oldest messages that way without
/// being told their subjects, and a count of new messages skips the pages that have none.
/// One thread at a time. Look-ups allocate nothing.
/// </summary>
public sealed class SubjectIndex
{
    private readonly int _pageBytes;
    private readonly int _pagesOfBranch;
    private readonly List<MessageBlocks?> _blocks = [];
    private readonly Stack<int> _freeBlocks = new();
    private byte[] _subject = [];

    /// <summary>Where the last subject was found. A publish asks for its subject several times; the place is checked at each use, so it may be stale.</summary>
    private Place _recent;

    public SubjectIndex()
        : this(pageBytes: 2048, pagesOfBranch: 256)
    {
    }

    /// <summary>Creates an index with custom sizes, for tests that want many pages from few subjects.</summary>
    internal SubjectIndex(int pageBytes, int pagesOfBranch)
    {
        (_pageBytes, _pagesOfBranch) = (pageBytes, pagesOfBranch);
        var pages = new SubjectDirectory<SubjectPage>(new(new SubjectPage(), ulong.MaxValue, 0));
        Branches = new(new(pages, ulong.MaxValue, 0));
    }

    public long SubjectCount { get; private set; }

    public long MessageCount { get; private set; }

    internal SubjectDirectory<SubjectDirectory<SubjectPage>> Branches { get; }

    /// <summary>A longer list moves from its page to blocks. A list never begins with byte 0, which marks a reference to blocks.</summary>
    private int ListBytes => _pageBytes / 4;

    /// <summary>Adds a message, which must be newer than all others of its subject.</summary>
    public void Add(ReadOnlySpan<byte> subject, ulong sequence, uint size)
    {
        ArgumentOutOfRangeException.ThrowIfZero(sequence);
        var at = Find(subject);
        ref var branch = ref Branches[at.Branch];
        ref var page = ref branch.Content[at.Page];
        if (at.Entry < 0)
        {
            at.Entry = ~at.Entry;
            Span<byte> list = stackalloc byte[MessageList.MaxGrowth];
            page.Content.Insert(at.Entry, subject, list[..MessageList.Add([], sequence, size, list)]);
            SubjectCount++;
        }
        else
        {
            AddTo(page.Content, at.Entry, sequence, size);
        }

        MessageCount++;
        (branch.Oldest, branch.Newest) = (Math.Min(branch.Oldest, sequence), Math.Max(branch.Newest, sequence));
        (page.Oldest, page.Newest) = (Math.Min(page.Oldest, sequence), Math.Max(page.Newest, sequence));
        if (page.Content.Bytes > _pageBytes && page.Content.Count > 1)
        {
            Split(at);
        }
    }

    /// <summary>Adds several messages of one subject, oldest first.</summary>
    public void AddRange(ReadOnlySpan<byte> subject, ReadOnlySpan<(ulong Sequence, uint Size)> messages)
    {
        for (var i = 0; i < messages.Length; i++)
        {
            Add(subject, messages[i].Sequence, messages[i].Size);
            if (i % 8 == 0 && messages.Length - i > 8 && Find(subject) is var at
                && BlocksOf(Branches[at.Branch].Content[at.Page].Content.ValueOf(at.Entry)) is { } blocks)
            {
                // The last message takes the normal path, which updates the newest sequence of its page and branch.
                var middle = messages[(i + 1)..^1];
                blocks.AddRange(middle);
                MessageCount += middle.Length;
                i += middle.Length;
            }
        }
    }

    public long CountOf(ReadOnlySpan<byte> subject) => TryFind(subject, out var messages) ? messages.Count : 0;

    public bool TryFindNewest(ReadOnlySpan<byte> subject, out ulong sequence, out uint size)
    {
        (sequence, size) = (0, 0);
        if (!TryFind(subject, out var messages))
        {
            return false;
        }

        sequence = messages.GetNewest(out size);
        return true;
    }

    public bool TryFindOldest(ReadOnlySpan<byte> subject, out ulong sequence, out uint size)
    {
        (sequence, size) = (0, 0);
        if (!TryFind(subject, out var messages))
        {
            return false;
        }

        sequence = messages.GetOldest(out size);
        return true;
    }

    /// <summary>Removes one message, and its subject if that has no other. False if the message was not in the index.</summary>
    public bool Remove(ReadOnlySpan<byte> subject, ulong sequence, out uint size)
    {
        size = 0;
        var at = Find(subject);
        if (at.Entry < 0)
        {
            return false;
        }

        var pages = Branches[at.Branch].Content;
        var page = pages[at.Page].Content;
        var list = page.ValueOf(at.Entry);
        if (BlocksOf(list) is { } blocks)
        {
            if (!blocks.Remove(sequence, out size))
            {
                return false;
            }

            TakeBack(page, at.Entry, blocks);
        }
        else
        {
            Span<byte> rest = stackalloc byte[list.Length + MessageList.MaxGrowth];
            var length = MessageList.Remove(list, sequence, rest, out size);
            if (length < 0)
            {
                return false;
            }

            SetList(page, at.Entry, rest[..length]);
        }

        MessageCount--;
        if (TidyPage(pages, at.Page))
        {
            TidyBranch(at.Branch);
        }

        return true;
    }

    /// <summary>Removes all messages before the given sequence.</summary>
    public void TrimBelow(ulong first) => TrimBelow(SubjectFilter.All, first);

    /// <summary>Removes all messages before the given sequence whose subject matches.</summary>
    public void TrimBelow(SubjectFilter filter, ulong first)
    {
        foreach (var range in filter.Ranges)
        {
            var begin = Find(range.From);
            begin.Entry = begin.Entry < 0 ? ~begin.Entry : begin.Entry;
            var end = EndOf(range);

            // Backwards, so that removals do not shift the parts still to be visited.
            for (var b = end.Branch; b >= begin.Branch; b--)
            {
                if (Branches[b].Oldest >= first)
                {
                    continue;
                }

                var pages = Branches[b].Content;
                for (var p = b == end.Branch ? end.Page : pages.Count - 1; p >= (b == begin.Branch ? begin.Page : 0); p--)
                {
                    if (pages[p].Oldest < first)
                    {
                        var here = new Place(b, p, 0);
                        var page = pages[p].Content;
                        var from = here.IsOnPageOf(begin) ? begin.Entry : 0;
                        var to = here.IsOnPageOf(end) ? end.Entry : page.Count;
                        pages[p] = TrimPage(page, from, to, first, range.IsWhole ? null : filter);
                        TidyPage(pages, p);
                    }
                }

                TidyBranch(b);
            }
        }
    }

    /// <summary>Walks the matching subjects, each with its count and its newest message. For paging, the walk can start after a given subject.</summary>
    public SubjectWalk Subjects(SubjectFilter filter, ReadOnlyMemory<byte> behind = default) => new(this, filter, behind);

    /// <summary>Counts the matching messages after the given sequence.</summary>
    public long CountAfter(SubjectFilter filter, ulong sequence)
    {
        var count = 0L;
        var subjects = new SubjectWalk(this, filter) { After = sequence };
        while (subjects.MoveNext())
        {
            count += subjects.Messages.CountAfter(sequence);
        }

        return count;
    }

    /// <summary>
    /// Finds the first matching message after the given sequence. If most subjects match and have messages on both sides of it, as for a reader in the
    /// middle of a channel, scanning the following messages is faster than this method.
    /// </summary>
    public bool TryFindNext(SubjectFilter filter, ulong after, out ulong sequence)
    {
        var subjects = new SubjectWalk(this, filter) { After = after };
        while (subjects.MoveNext())
        {
            if (subjects.Messages.TryFindNext(after, out var next))
            {
                subjects.Before = Math.Min(subjects.Before, next);
            }
        }

        sequence = subjects.Before == ulong.MaxValue ? 0 : subjects.Before;
        return sequence != 0;
    }

    /// <summary>The last message that matches.</summary>
    public bool TryFindNewest(SubjectFilter filter, out ulong sequence, out uint size)
    {
        size = 0;
        var subjects = new SubjectWalk(this, filter);
        while (subjects.MoveNext())
        {
            var newest = subjects.Messages.GetNewest(out var newestSize);
            if (newest > subjects.After)
            {
                (subjects.After, size) = (newest, newestSize);
            }
        }

        sequence = subjects.After;
        return sequence != 0;
    }

    /// <summary>The newest message up to a sequence of each matching subject, ascending. Stops at <paramref name="maxCount"/> subjects.</summary>
    public List<ulong> ListNewest(SubjectFilter filter, ulong until, int maxCount = int.MaxValue)
    {
        var found = new List<ulong>();
        var subjects = new SubjectWalk(this, filter);
        while (found.Count < maxCount && subjects.MoveNext())
        {
            if (subjects.Messages.TryFindNewest(until, out var newest))
            {
                found.Add(newest);
            }
        }

        found.Sort();
        return found;
    }

    /// <summary>
    /// The matching messages before the given sequence, subject by subject: those that <see cref="TrimBelow(SubjectFilter, ulong)"/> would remove. The
    /// index must not change meanwhile.
    /// </summary>
    public IEnumerable<(ulong Sequence, uint Size)> MatchingMessages(SubjectFilter filter, ulong before)
    {
        var some = new List<(ulong, uint)>();
        var subjects = new SubjectWalk(this, filter) { Before = before };
        while (subjects.MoveNext())
        {
            for (var block = 0; block < subjects.Messages.BlockCount; block++)
            {
                some.Clear();
                Copy(subjects.Messages[block], before, some);
                foreach (var message in some)
                {
                    yield return message;
                }
            }
        }
    }

    /// <summary>Finds a subject's place. If the subject is missing, the entry is the complement of its insertion point.</summary>
    internal Place Find(ReadOnlySpan<byte> subject)
    {
        if (_recent.Branch < Branches.Count && Branches[_recent.Branch].Content is var near && _recent.Page < near.Count
            && near[_recent.Page].Content.FindAt(_recent.Entry < 0 ? ~_recent.Entry : _recent.Entry, subject) is { } entry)
        {
            // A new value of a key first removes the old one, so its subject is often missing just where it was.
            return new Place(_recent.Branch, _recent.Page, entry);
        }

        var branch = Branches.Find(subject);
        var pages = Branches[branch].Content;
        var page = pages.Find(subject);
        return _recent = new Place(branch, page, pages[page].Content.Find(subject));
    }

    /// <summary>The place just after the last subject of a range.</summary>
    internal Place EndOf(SubjectFilter.Range range)
    {
        if (range.To.Length == 0)
        {
            var last = Branches[Branches.Count - 1].Content;
            return new Place(Branches.Count - 1, last.Count - 1, last[last.Count - 1].Content.Count);
        }

        var end = Find(range.To);
        end.Entry = end.Entry < 0 ? ~end.Entry : end.Entry;
        return end;
    }

    internal ReadOnlySpan<byte> CopySubject(SubjectPage page, int entry) => page.CopySubject(entry, ref _subject);

    internal SubjectMessages MessagesOf(SubjectPage page, int entry)
    {
        var list = page.ValueOf(entry);
        return new SubjectMessages(list, BlocksOf(list));
    }

    private static void Copy(ReadOnlySpan<byte> list, ulong before, List<(ulong Sequence, uint Size)> target)
    {
        var messages = new MessageList.Reader(list);
        while (messages.MoveNext())
        {
            if (messages.Sequence < before)
            {
                target.Add((messages.Sequence, messages.Size));
            }
        }
    }

    private bool TryFind(ReadOnlySpan<byte> subject, [UnscopedRef] out SubjectMessages messages)
    {
        var at = Find(subject);
        messages = at.Entry < 0 ? default : MessagesOf(Branches[at.Branch].Content[at.Page].Content, at.Entry);
        return at.Entry >= 0;
    }

    private MessageBlocks? BlocksOf(ReadOnlySpan<byte> list)
    {
        var at = 1;
        return list[0] == 0 ? _blocks[(int)Varint.Read(list, ref at)] : null;
    }

    private void AddTo(SubjectPage page, int entry, ulong sequence, uint size)
    {
        var messages = MessagesOf(page, entry);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(sequence, messages.Newest);
        var old = page.ValueOf(entry);
        if (BlocksOf(old) is { } blocks)
        {
            blocks.Add(sequence, size);
            return;
        }

        Span<byte> list = stackalloc byte[old.Length + MessageList.MaxGrowth];
        list = list[..MessageList.Add(old, sequence, size, list)];
        if (list.Length <= ListBytes)
        {
            page.SetValue(entry, list);
            return;
        }

        if (!_freeBlocks.TryPop(out var number))
        {
            number = _blocks.Count;
            _blocks.Add(null);
        }

        _blocks[number] = new MessageBlocks(ListBytes, list);
        list[0] = 0;
        page.SetValue(entry, list[..(1 + Varint.Write(list[1..], (ulong)number))]);
    }

    /// <summary>Puts the messages of blocks into the page again once they are few.</summary>
    private void TakeBack(SubjectPage page, int entry, MessageBlocks blocks)
    {
        if (blocks.BlockCount == 1 && blocks[0].Length <= ListBytes / 4)
        {
            var at = 1;
            var number = (int)Varint.Read(page.ValueOf(entry), ref at);
            _blocks[number] = null;
            _freeBlocks.Push(number);
            SetList(page, entry, blocks[0]);
        }
    }

    private void SetList(SubjectPage page, int entry, ReadOnlySpan<byte> list)
    {
        if (list.IsEmpty)
        {
            page.RemoveAt(entry);
            SubjectCount--;
        }
        else
        {
            page.SetValue(entry, list);
        }
    }

    /// <summary>Trims some subjects of a page, and returns the range of sequences that remains over the whole page.</summary>
    private SubjectDirectory<SubjectPage>.Part TrimPage(SubjectPage page, int from, int to, ulong first, SubjectFilter? filter)
    {
        var part = new SubjectDirectory<SubjectPage>.Part(page, ulong.MaxValue, 0);
        for (var entry = page.Count - 1; entry >= 0; entry--)
        {
            var (oldest, newest) = MessagesOf(page, entry).Measure();
            if (oldest < first && entry >= from && entry < to && filter?.Matches(CopySubject(page, entry)) != false)
            {
                TrimEntry(page, entry, first);
                if (newest < first)
                {
                    continue;
                }

                oldest = MessagesOf(page, entry).Measure().Oldest;
            }

            (part.Oldest, part.Newest) = (Math.Min(part.Oldest, oldest), Math.Max(part.Newest, newest));
        }

        return part;
    }

    private void TrimEntry(SubjectPage page, int entry, ulong first)
    {
        var list = page.ValueOf(entry);
        if (BlocksOf(list) is { } blocks)
        {
            MessageCount -= blocks.TrimBelow(first);
            TakeBack(page, entry, blocks);
            return;
        }

        var length = MessageList.Trim(list, first);
        MessageCount -= MessageList.Count(list[length..]);
        SetList(page, entry, list[..length]);
    }

    private void Split(Place at)
    {
        var pages = Branches[at.Branch].Content;
        var page = pages[at.Page].Content;

        // Split at the edge when the entry is there: subjects that arrive in order fill their pages, and one with a different prefix gets its own page.
        var half = at.Entry == 0 ? 1 : at.Entry == page.Count - 1 ? at.Entry : page.Count / 2;
        pages[at.Page] = Measure(page.Copy(0, half));
        pages.InsertAfter(at.Page, page.BorderBefore(half), Measure(page.Copy(half, page.Count)));
        if (pages.Count > _pagesOfBranch)
        {
            var other = pages.Split(out var border);
            Branches[at.Branch] = Measure(pages);
            Branches.InsertAfter(at.Branch, border, Measure(other));
        }
    }

    /// <summary>Joins a page with the next one if little is left in both. Returns whether it is the only page of its branch, and empty.</summary>
    private bool TidyPage(SubjectDirectory<SubjectPage> pages, int at)
    {
        var page = pages[at].Content;
        if (page.Count == 0)
        {
            if (pages.Count == 1)
            {
                pages[at] = new(page, ulong.MaxValue, 0);
                return true;
            }

            pages.RemoveAt(at);
        }
        else if (page.Bytes < _pageBytes / 4 && at + 1 < pages.Count && pages[at + 1] is var next && next.Content.Bytes < _pageBytes / 4)
        {
            for (var entry = 0; entry < next.Content.Count; entry++)
            {
                page.Insert(page.Count, CopySubject(next.Content, entry), next.Content.ValueOf(entry));
            }

            pages[at] = new(page, Math.Min(pages[at].Oldest, next.Oldest), Math.Max(pages[at].Newest, next.Newest));
            pages.RemoveAt(at + 1);
        }

        return false;
    }

    private void TidyBranch(int at)
    {
        var pages = Branches[at].Content;
        if (pages.Count == 1 && pages[0].Content.Count == 0 && Branches.Count > 1)
        {
            Branches.RemoveAt(at);
        }
        else
        {
            Branches[at] = Measure(pages);
        }
    }

    private SubjectDirectory<SubjectPage>.Part Measure(SubjectPage page) => TrimPage(page, 0, 0, first: 0, filter: null);

    private static SubjectDirectory<SubjectDirectory<SubjectPage>>.Part Measure(SubjectDirectory<SubjectPage> pages)
    {
        var (oldest, newest) = pages.Measure();
        return new(pages, oldest, newest);
    }

    /// <summary>A subject in a page of a branch, or a place between two.</summary>
    internal record struct Place(int Branch, int Page, int Entry)
    {
        public readonly bool IsOnPageOf(Place other) => Branch == other.Branch && Page == other.Page;
    }
}
