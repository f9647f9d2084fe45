namespace Ottla.Log.Segments;

/// <summary>A transaction whose marker is in the log; it holds the last stable offset back until the marker lies below the high
/// watermark.</summary>
internal readonly record struct CompletedTransaction(long ProducerId, long FirstOffset, long MarkerOffset, long LastStableOffset,
    bool IsAborted);
