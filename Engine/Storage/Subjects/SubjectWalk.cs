namespace Bayou.Storage.Subjects;

/// <summary>
/// Enumerates the subjects of an index that match a filter, in order, without allocating. It starts before the first subject, and is invalid once the index
/// has changed.
/// </summary>
public struct SubjectWalk
{
    private readonly SubjectIndex _index;
    private readonly SubjectFilter _filter;
    private readonly ReadOnlyMemory<byte> _behind;
    private int _range = -1;
    private SubjectIndex.Place _at;
    private SubjectIndex.Place _end;
    private SubjectPage? _page;

    internal SubjectWalk(SubjectIndex index, SubjectFilter filter, ReadOnlyMemory<byte> behind = default) =>
        (_index, _filter, _behind) = (index, filter, behind);

    /// <summary>The current subject. Valid until any walk of the index reads another subject.</summary>
    public readonly ReadOnlySpan<byte> Subject => _index.CopySubject(_page!, _at.Entry);

    /// <summary>How many messages the subject has.</summary>
    public readonly long Count => Messages.Count;

    /// <summary>The oldest message of the subject.</summary>
    public readonly ulong OldestSequence => Messages.GetOldest(out _);

    /// <summary>The newest message of the subject.</summary>
    public readonly ulong NewestSequence => Messages.Newest;

    internal readonly SubjectMessages Messages => _index.MessagesOf(_page!, _at.Entry);

    /// <summary>Pages with no message after this sequence are skipped. May be raised during the walk.</summary>
    internal ulong After { get; set; }

    /// <summary>Pages with no message before this sequence are skipped. May be lowered during the walk.</summary>
    internal ulong Before { get; set; } = ulong.MaxValue;

    public bool MoveNext()
    {
        while (true)
        {
            if (_page is null)
            {
                if (++_range >= _filter.Ranges.Length)
                {
                    return false;
                }

                Begin(_filter.Ranges[_range]);
                continue;
            }

            var end = _at.IsOnPageOf(_end) ? _end.Entry : _page.Count;
            while (++_at.Entry < end)
            {
                if (_filter.Ranges[_range].IsWhole || _filter.Matches(Subject))
                {
                    return true;
                }
            }

            _at.Page++;
            _at.Entry = -1;
            FindPage();
        }
    }

    private void Begin(SubjectFilter.Range range)
    {
        _end = _index.EndOf(range);
        _at = _index.Find(range.From);
        _at.Entry = (_at.Entry < 0 ? ~_at.Entry : _at.Entry) - 1;
        if (_behind.Span.SequenceCompareTo(range.From) >= 0 && !_behind.IsEmpty)
        {
            _at = _index.Find(_behind.Span);
            _at.Entry = _at.Entry < 0 ? ~_at.Entry - 1 : _at.Entry;
        }

        FindPage();
    }

    /// <summary>Moves to the first page from here on that may hold messages in the wanted range.</summary>
    private void FindPage()
    {
        for (; _at.Branch <= _end.Branch; _at = new SubjectIndex.Place(_at.Branch + 1, 0, -1))
        {
            ref readonly var branch = ref _index.Branches[_at.Branch];
            if (branch.Newest <= After || branch.Oldest >= Before)
            {
                continue;
            }

            var last = _at.Branch == _end.Branch ? _end.Page : branch.Content.Count - 1;
            for (; _at.Page <= last; _at.Page++, _at.Entry = -1)
            {
                ref readonly var page = ref branch.Content[_at.Page];
                if (page.Newest > After && page.Oldest < Before)
                {
                    _page = page.Content;
                    return;
                }
            }
        }

        _page = null;
    }
}
