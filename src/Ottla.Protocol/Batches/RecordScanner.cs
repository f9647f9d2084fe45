namespace Ottla.Protocol.Batches;

/// <summary>
/// Scans the encoded records of a produced batch once, validating their lengths, offset deltas, timestamps and keys.
/// </summary>
internal struct RecordScanner
{
    private readonly int _recordCount;
    private readonly long _baseTimestamp;
    private readonly long _minAllowedTimestamp;
    private readonly long _maxAllowedTimestamp;
    private readonly bool _keysRequired;
    private readonly int _recordBytesMax;

    public RecordScanner(in BatchHeader header, in BatchRules rules, long nowMs)
    {
        _recordCount = header.RecordCount;
        _baseTimestamp = header.BaseTimestamp;
        _keysRequired = rules.KeysRequired;
        _recordBytesMax = header.IsCompressed ? rules.RecordBytesMax : int.MaxValue;
        // The timestamp limits apply only with CreateTime.
        var isCreateTime = rules.TimestampType == TimestampType.CreateTime;
        _minAllowedTimestamp = isCreateTime ? nowMs - rules.TimestampBeforeMaxMs : long.MinValue;
        var wouldOverflow = rules.TimestampAfterMaxMs >= long.MaxValue - nowMs;
        _maxAllowedTimestamp = isCreateTime && !wouldOverflow ? nowMs + rules.TimestampAfterMaxMs : long.MaxValue;
        MaxTimestamp = BatchHeader.NoTimestamp;
    }

    /// <summary>
    /// Why the records are malformed, too large or do not match the batch header, or null if they are well-formed.
    /// </summary>
    public string? FormatError { get; private set; }

    public long MaxTimestamp { get; private set; }

    public int IndexOfMaxTimestamp { get; private set; }

    /// <summary>The well-formed records that violate the topic's configs, or null if there are none.</summary>
    public List<RecordError>? Errors { get; private set; }

    /// <summary>
    /// The total number of record errors, including those beyond <see cref="BatchValidator.RecordErrorsMax"/>.
    /// </summary>
    public int ErrorCount { get; private set; }

    public bool HasBadTimestamp { get; private set; }

    public bool HasInvalidOffsetDelta { get; private set; }

    public int KeylessRecords { get; private set; }

    public void Scan<TCursor>(ref TCursor cursor)
        where TCursor : struct, IRecordCursor, allows ref struct
    {
        for (var index = 0; index < _recordCount; index++)
        {
            var hasLength = cursor.TryRead(out int length) && length >= 0;
            if (hasLength && length > _recordBytesMax)
            {
                FormatError = RecordSizeException.Describe(length, _recordBytesMax);
                return;
            }

            if (
                !hasLength
                || !TryScanRecord(ref cursor, length, out var timestampDelta, out var offsetDelta, out var hasKey)
            )
            {
                FormatError = $"Record {index} of {_recordCount} exceeds the batch, or its fields exceed the record.";
                return;
            }

            if (offsetDelta != index)
            {
                FormatError = $"Record {index} of {_recordCount} has the offset delta {offsetDelta}.";
                HasInvalidOffsetDelta = true;
                return;
            }

            CheckKeyAndTimestamp(index, _baseTimestamp + timestampDelta, hasKey);
        }

        if (!cursor.IsAtEnd())
            FormatError = $"Bytes follow the last of {_recordCount} records.";
    }

    /// <summary>
    /// Advances past one record. Returns false if it is truncated or its fields do not add up to its declared length.
    /// </summary>
    private static bool TryScanRecord<TCursor>(
        ref TCursor cursor,
        int length,
        out long timestampDelta,
        out int offsetDelta,
        out bool hasKey
    )
        where TCursor : struct, IRecordCursor, allows ref struct
    {
        offsetDelta = 0;
        timestampDelta = 0;
        hasKey = false;
        var end = cursor.Position + length;
        // The record's attributes byte is unused.
        if (!cursor.TrySkip(1))
            return false;
        if (!cursor.TryRead(out timestampDelta) || !cursor.TryRead(out offsetDelta))
            return false;

        // The key and the value are each a length and that many bytes. A length of -1 means null, and no bytes follow.
        if (!cursor.TryRead(out int keyLength) || !cursor.TrySkip(Math.Max(keyLength, 0)))
            return false;
        if (!cursor.TryRead(out int valueLength) || !cursor.TrySkip(Math.Max(valueLength, 0)))
            return false;
        if (!cursor.TryRead(out int headerCount) || headerCount < 0)
            return false;
        hasKey = keyLength >= 0;
        if (headerCount > 0 && !TrySkipHeaders(ref cursor, headerCount, end))
            return false;
        return cursor.Position == end;
    }

    private static bool TrySkipHeaders<TCursor>(ref TCursor cursor, int count, long end)
        where TCursor : struct, IRecordCursor, allows ref struct
    {
        for (; count > 0; count--)
        {
            if (cursor.Position >= end)
                return false;
            if (!cursor.TryRead(out int keyLength) || keyLength < 0 || !cursor.TrySkip(keyLength))
                return false;
            if (!cursor.TryRead(out int valueLength) || !cursor.TrySkip(Math.Max(valueLength, 0)))
                return false;
        }

        return true;
    }

    /// <summary>
    /// Updates the maximum timestamp, and records an error if a required key is missing or the timestamp is out of
    /// range.
    /// </summary>
    private void CheckKeyAndTimestamp(int index, long timestamp, bool hasKey)
    {
        if (timestamp > MaxTimestamp)
        {
            MaxTimestamp = timestamp;
            IndexOfMaxTimestamp = index;
        }

        if (_keysRequired && !hasKey)
        {
            KeylessRecords++;
            AddError(index, "Compacted topic cannot accept message without key");
        }
        else if (
            (timestamp < _minAllowedTimestamp || timestamp > _maxAllowedTimestamp)
            && timestamp != BatchHeader.NoTimestamp
        )
        {
            HasBadTimestamp = true;
            AddError(
                index,
                $"Timestamp {timestamp} is outside of {_minAllowedTimestamp} to {_maxAllowedTimestamp} (message.timestamp.before.max.ms and .after.max.ms)"
            );
        }
    }

    private void AddError(int index, string message)
    {
        Errors ??= [];
        ErrorCount++;
        if (Errors.Count < BatchValidator.RecordErrorsMax)
            Errors.Add(new RecordError(index, message));
    }
}
