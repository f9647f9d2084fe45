namespace Ottla.Protocol.Wire;

/// <summary>
/// Writes the tagged fields of one structure, known and unknown, in the order of their tags (KIP-482).
/// </summary>
/// <remarks>
/// One byte is reserved for the count and for each length. The following data is shifted in the rare case that a varint
/// needs more.
/// </remarks>
internal ref struct TagSection
{
    private readonly MessageWriter _writer;
    private readonly List<UnknownTag>? _unknownTags;
    private readonly int _fieldsStart;
    private int _nextUnknownIndex;
    private int _valueStart;

    /// <summary>
    /// The writer's TotalLength at the start of the current value. Unlike the buffer position, it counts records that
    /// are sent directly from files.
    /// </summary>
    private int _totalLengthAtValueStart;
    private uint _fieldCount;

    public TagSection(MessageWriter writer, List<UnknownTag>? unknown)
    {
        _writer = writer;
        _unknownTags = unknown;
        // A placeholder for the number of fields, which Complete fills in.
        writer.WriteUInt8(0);
        _fieldsStart = writer.Length;
    }

    /// <summary>Starts a known tagged field. The caller writes its value, and then calls <see cref="End"/>.</summary>
    public void Begin(int tag)
    {
        WriteUnknownBelow(tag);
        // The unknown tags may contain this tag, if the message was read in an older version that lacks the field. Skip
        // that entry, so that the field's own value is written instead.
        if (
            _unknownTags is not null
            && _nextUnknownIndex < _unknownTags.Count
            && _unknownTags[_nextUnknownIndex].Tag == tag
        )
            _nextUnknownIndex++;
        _writer.WriteUnsignedVarint((uint)tag);
        // A placeholder for the value's length, which End fills in.
        _writer.WriteUInt8(0);
        _valueStart = _writer.Length;
        _totalLengthAtValueStart = _writer.TotalLength;
        _fieldCount++;
    }

    /// <summary>Ends the current tagged field, and fills in its length.</summary>
    public readonly void End() =>
        _writer.InsertVarint(_valueStart, (uint)(_writer.TotalLength - _totalLengthAtValueStart));

    /// <summary>Ends the section: writes the remaining unknown tags, and fills in the count.</summary>
    public void Complete()
    {
        WriteUnknownBelow(int.MaxValue);
        _writer.InsertVarint(_fieldsStart, _fieldCount);
    }

    /// <summary>
    /// Writes the pending unknown tags below <paramref name="tag"/>, or all of them for int.MaxValue.
    /// </summary>
    private void WriteUnknownBelow(int tag)
    {
        if (_unknownTags is null)
            return;
        var writesAll = tag == int.MaxValue;
        for (; _nextUnknownIndex < _unknownTags.Count; _nextUnknownIndex++)
        {
            var unknown = _unknownTags[_nextUnknownIndex];
            if (!writesAll && unknown.Tag >= tag)
                return;
            _writer.WriteUnsignedVarint((uint)unknown.Tag);
            _writer.WriteUnsignedVarint((uint)unknown.Data.Length);
            _writer.WriteRaw(unknown.Data.Span);
            _fieldCount++;
        }
    }
}
