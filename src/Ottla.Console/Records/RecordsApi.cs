using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Ottla.Client;
using Ottla.Client.Consuming;
using Ottla.Client.Producing;
using Ottla.Console.Clusters;
using Ottla.Console.Http;
using Ottla.Console.Subjects;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets.Decoding;
using Ottla.RecordSets.Erasing;
using Ottla.RecordSets.Filters;
using Ottla.Schemas.KafkaFormats;
using Ottla.Schemas.Remote;
using Ottla.Schemas.Text;

namespace Ottla.Console.Records;

/// <summary>The partition that a key maps to.</summary>
internal sealed record PlaceResponse(int Partition);

/// <summary>Reads and writes records.</summary>
/// <remarks>
/// Reading has no side effects: it joins no group, commits nothing and creates no topic. Results are streamed as JSON
/// lines, so a long search reports progress and ends when the browser disconnects.
/// </remarks>
internal sealed class RecordsApi(ConsoleCluster cluster, SearchLimits limits, SubjectsApi schemaRegistry)
{
    private const int DownloadTimeoutMs = 5_000;
    private const int ProduceRecordsMax = 1_000;

    private readonly TombstonePlacer _tombstones = new(cluster, limits);

    /// <summary>Counts across requests, so that records which are produced one at a time are spread too.</summary>
    private uint _keylessRecordCount;

    /// <summary>Searches a topic.</summary>
    /// <remarks>
    /// The query has `topic`, `partition` (-1 for all), `limit`, `filter` and these parameters:
    /// - `from`: `earliest`; `latest` for the newest records; `end` to follow new records, optionally since the time in
    /// `value`; or `offset` or `time` to start at `value`.
    /// - `committed`: `1` for read_committed, or `marked` to also show aborted records and transaction markers.
    /// - `as`: `json` or `csv` for an export, which has all matches and ignores `limit`.
    /// - `keyFormat` and `valueFormat`: see <see cref="FieldFormats"/>.
    /// A form body may add schemas for <see cref="RecordDecoder"/>, and a `cursor` with the offsets at which a page of
    /// results starts (empty for the first page).
    /// </remarks>
    public async Task Search(HttpContext context)
    {
        using var slot = limits.Searches.Acquire(context.User.Identity?.Name);
        var (request, cancellation) = (context.Request, context.RequestAborted);
        var limit = (int)Math.Clamp(request.QueryNumber("limit", 100), 1, SearchRange.ResultsMax);
        var filter = RecordFilter.Parse(request.Query["filter"].ToString());
        var form = await ReadForm(request, cancellation).ConfigureAwait(false);
        var decoder = DecodingChoices.CreateDecoder(
            form,
            schemaRegistry.Client,
            formats: DecodingChoices.ReadFormats(request)
        );
        var committedMode = request.Query["committed"].ToString();
        var isolation = committedMode.Length > 0 ? IsolationLevel.ReadCommitted : IsolationLevel.ReadUncommitted;
        var range = await SearchRange.Resolve(cluster, request, isolation, cancellation).ConfigureAwait(false);
        if (form.TryGetValue("cursor", out var cursor))
            range = range.NarrowToPage(cursor.ToString(), isBackward: request.Query["from"] == "latest");

        // Only a limited number of searches may buffer large fetch responses at the same time.
        using var memoryGuard = new SearchMemoryGuard(limits.LargeSearches, context.User.Identity?.Name);
        if (SearchExport.IsRequested(request))
        {
            var export = new SearchExport(cluster, context, memoryGuard)
            {
                Filter = filter,
                Decoder = decoder,
                HasChosenDecoding = DecodingChoices.HasAny(request, form),
                Registry = new RegistryLookup(_ => Task.FromResult(schemaRegistry.RequiredClient)),
            };
            await export.Run(range, isolation, showsAborted: committedMode == "marked").ConfigureAwait(false);
            return;
        }

        context.Response.ContentType = "application/x-ndjson; charset=utf-8";
        var writer = new SearchResultWriter(context);
        await using var consumer = cluster.CreateConsumer(
            isolation,
            showsAborted: committedMode == "marked",
            memoryGuard.TryAdmitResponse,
            onUnreadableBatch: batch => decoder.BatchProblem = batch.Message
        );
        var search = new RecordSearch(consumer, memoryGuard, writer, filter, decoder, range, cluster.Time);
        try
        {
            var searching = request.Query["from"].ToString() switch
            {
                "end" => search.Follow(cancellation),
                "latest" => search.FindNewest(limit, cancellation),
                // Paging needs the records in time order across partitions. Without it, the fetch order is enough.
                _ when range.Cursor is not null => search.FindOldest(limit, cancellation),
                _ => search.FindFirst(limit, cancellation),
            };
            await searching.ConfigureAwait(false);
        }
        catch (Exception fault) when (context.Response.HasStarted && Api.ToHttpError(fault) is not null)
        {
            // The HTTP status has already been sent, so the error becomes the last line of the response.
            await writer
                .ReportProgress(new RecordLine { Problem = Api.ToHttpError(fault)!.Value.Message })
                .ConfigureAwait(false);
        }
    }

    /// <summary>Returns the partition that the default partitioner chooses for `key=` in `topic=`.</summary>
    public async Task<PlaceResponse> PartitionForKey(HttpRequest request, CancellationToken cancellation)
    {
        var topic = request.RequiredQueryText("topic");
        var described = await cluster.Admin.DescribeTopics([topic], cancellation: cancellation).ConfigureAwait(false);
        var partitionCount = described.Count == 0 ? 0 : described[0].Partitions.Count;
        if (partitionCount == 0)
            throw new RefusedException($"Topic {topic} does not exist.");

        var text = request.Query["key"].ToString();
        var key = DecodingChoices.ReadFormats(request).Key is { } format
            ? format.Encode(text) ?? throw new RefusedException($"The key must be {format.Expected}.")
            : Encoding.UTF8.GetBytes(text);
        var positiveHash = (int)(Murmur2.Hash(key) & int.MaxValue);
        return new PlaceResponse(positiveHash % partitionCount);
    }

    /// <summary>
    /// Downloads a record's complete value, or its key with `part=key`. It is decoded if the form has a schema, and
    /// with `decode=1` also by its schema ID.
    /// </summary>
    public async Task Download(HttpContext context)
    {
        using var slot = limits.Downloads.Acquire(context.User.Identity?.Name);
        var request = context.Request;
        var form = await ReadForm(request, context.RequestAborted).ConfigureAwait(false);
        var decoder = DecodingChoices.CreateDecoder(
            form,
            schemaRegistry.Client,
            isKeyOnly: request.Query["part"] == "key",
            DecodingChoices.ReadFormats(request)
        );
        var partition = new TopicPartition(
            request.RequiredQueryText("topic"),
            (int)request.QueryNumber("partition", 0)
        );
        var offset = new Offset(request.QueryNumber("offset", 0));
        await using var consumer = cluster.CreateConsumer(IsolationLevel.ReadUncommitted, showsAborted: false);
        consumer.Assign(new Dictionary<TopicPartition, StartAt?> { [partition] = StartAt.At(offset) });
        var records = await consumer.Poll(DownloadTimeoutMs, context.RequestAborted).ConfigureAwait(false);
        if (records.FirstOrDefault(record => record.Offset == offset) is not { } found)
            throw new RefusedException($"{partition} has no message at offset {offset}.");
        var decoded = await decoder.Decode(found, context.RequestAborted).ConfigureAwait(false);
        var record = request.Query["decode"] == "1" ? decoded.ForDisplay : decoded.ForExport;
        var bytes = (request.Query["part"] == "key" ? record.Key : record.Value) ?? ReadOnlyMemory<byte>.Empty;
        context.Response.ContentType = "application/octet-stream";
        context.Response.ContentLength = bytes.Length;
        context.Response.Headers.ContentDisposition = string.Create(
            CultureInfo.InvariantCulture,
            $"attachment; filename=\"record-{partition.Partition}-{offset.Value}\""
        );
        await context.Response.Body.WriteAsync(bytes, context.RequestAborted).ConfigureAwait(false);
    }

    public async Task<string> Produce(ProduceRequest request, CancellationToken cancellation)
    {
        if (request.Records.Length is 0 or > ProduceRecordsMax)
            throw new RefusedException($"Produce between 1 and {ProduceRecordsMax} messages at a time.");
        var described = await cluster
            .Admin.DescribeTopics([request.Topic], cancellation: cancellation)
            .ConfigureAwait(false);
        if (described.Count == 0 || described[0].Error != ErrorCode.None)
            throw new RefusedException($"Topic {request.Topic} does not exist.");
        var encodeKey = await CreateEncoder(
                "key",
                request.KeyFormat,
                request.KeySubject,
                protobufMessage: null,
                cancellation
            )
            .ConfigureAwait(false);
        var encodeValue = await CreateEncoder(
                "value",
                request.ValueFormat,
                request.ValueSubject,
                request.ValueMessage,
                cancellation
            )
            .ConfigureAwait(false);

        var partitionsWithLeader = described[0]
            .Partitions.Where(partition => partition.Leader >= 0)
            .Select(partition => partition.Index)
            .ToList();

        // Encode all records before sending any, so that nothing is produced if one does not match its schema.
        List<ProducerRecord> records = [];
        var remark = "";
        foreach (var (index, record) in request.Records.Index())
        {
            var chosenPartition = request.Partition;
            if (chosenPartition is null && record.Key is null)
                chosenPartition = NextRoundRobinPartition(partitionsWithLeader);

            var headers = (record.Headers ?? []).Select(header => new RecordHeader(
                header.Key,
                EncodeUtf8(header.Value)
            ));
            var encoded = new ProducerRecord(request.Topic)
            {
                Partition = chosenPartition,
                Key = encodeKey(record.Key, index),
                Value = encodeValue(record.Value, index),
                Headers = [.. headers],
            };
            if (record is not { Key: { } key, Value: null } || chosenPartition is not null)
            {
                records.Add(encoded);
                continue;
            }

            // A key with a schema may have been stored with any of its versions.
            var asEncoded = ExactKey.OfBytes(encoded.Key!.Value.ToArray());
            ExactKey[] spellings = string.IsNullOrEmpty(request.KeySubject)
                ? [asEncoded]
                : [asEncoded, ExactKey.OfText(key)];
            var decoder = DecodingChoices.CreateDecoder(FormCollection.Empty, schemaRegistry.Client);
            var placed = await _tombstones
                .Place(encoded, spellings, described[0], decoder, cancellation)
                .ConfigureAwait(false);
            records.AddRange(placed.Count > 0 ? placed : [encoded]);
            if (placed.Count == 0)
                remark = $" No earlier message has the key {key} in this encoding, so its tombstone deletes nothing.";
        }

        return await SendAll(request, records, cancellation).ConfigureAwait(false) + remark;
    }

    /// <summary>Sends the records, and returns a sentence that says where they were written.</summary>
    private async Task<string> SendAll(
        ProduceRequest request,
        List<ProducerRecord> records,
        CancellationToken cancellation
    )
    {
        await using var producer = cluster.CreateProducer();
        // A user is waiting, so report an unwritable partition instead of retrying until the timeout.
        producer.FailFastOnUnwritablePartitions();
        var sending = Task.WhenAll(
            records.Select(async record => await producer.Send(record, cancellation).ConfigureAwait(false))
        );
        // Wait for all sends without throwing, so that the failures can be counted below. The cast is needed because
        // SuppressThrowing works only on a Task without a result.
        await ((Task)sending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A user without Write on any topic already fails at InitProducerId, with a misleading cluster authorization
        // error.
        if (sending.Exception?.InnerException is BrokerException failure && failure.Code.IsDenial())
            throw new RefusedException(
                $"You need the Write permission on topic {request.Topic}.",
                StatusCodes.Status403Forbidden
            );
        if (sending.Exception?.InnerException is BrokerException refusal)
            throw SendFailure(refusal, records.Count, failedCount: sending.Exception.InnerExceptions.Count);

        var sent = await sending.ConfigureAwait(false);
        if (sent.Length == 1)
            return $"Produced to {request.Topic}, partition {sent[0].Partition}, offset {sent[0].Offset}.";
        var countsByPartition = sent.GroupBy(record => record.Partition)
            .OrderBy(group => group.Key)
            .Select(group => $"{group.Count()} to partition {group.Key}");
        return $"{sent.Length} messages produced to {request.Topic}: {string.Join(", ", countsByPartition)}.";
    }

    private static RefusedException SendFailure(BrokerException first, int recordCount, int failedCount)
    {
        var confirmed = recordCount - failedCount;
        var reason =
            first.Message == first.ErrorName ? first.Message : $"{first.Message.TrimEnd('.')} ({first.ErrorName})";
        var progress = recordCount > 1 ? $" {confirmed} of {recordCount} messages were confirmed." : "";
        return new RefusedException($"{reason}.{progress}", StatusCodes.Status502BadGateway);
    }

    /// <summary>
    /// Chooses the partition of a record without a key, or returns null if there is none to choose. The producer's
    /// sticky partitioner would put the few records that a person types into a single partition.
    /// </summary>
    private int? NextRoundRobinPartition(List<int> partitions)
    {
        var turn = Interlocked.Increment(ref _keylessRecordCount) - 1;
        return partitions.Count == 0 ? null : partitions[(int)(turn % partitions.Count)];
    }

    /// <summary>
    /// Returns a function that encodes a key or value: in a format, from JSON with the subject's latest schema, or
    /// else as UTF-8. Its second argument is the record's index, for error messages.
    /// </summary>
    private async Task<Func<string?, int, byte[]?>> CreateEncoder(
        string part,
        string? formatName,
        string? subject,
        string? protobufMessage,
        CancellationToken cancellation
    )
    {
        if (FieldFormats.Parse(formatName) is { } format)
        {
            if (!string.IsNullOrEmpty(subject))
                throw new RefusedException($"Choose either a format or a subject for the {part}.");
            return (text, index) => text is null ? null : Encode(format, text, $"{part} of message {index + 1}");
        }

        if (string.IsNullOrEmpty(subject))
            return (text, _) => EncodeUtf8(text);
        var (id, schema) = await new RegistrySchemas(schemaRegistry.RequiredClient)
            .Latest(subject, cancellation)
            .ConfigureAwait(false);
        return (text, index) =>
        {
            try
            {
                return text is null ? null : schema.ForMessage(protobufMessage).FromJson(EncodeUtf8(text), id);
            }
            catch (Exception mismatch) when (mismatch is InvalidDataException or SchemaException)
            {
                throw new RefusedException(
                    $"The {part} of message {index + 1} does not match {subject}, and nothing was produced. {mismatch.Message}"
                );
            }
        };
    }

    private static byte[] Encode(IFieldFormat format, string text, string field) =>
        format.Encode(text)
        ?? throw new RefusedException($"The {field} must be {format.Expected}. Nothing was produced.");

    private static async Task<IFormCollection> ReadForm(HttpRequest request, CancellationToken cancellation) =>
        request.HasFormContentType
            ? await request.ReadFormAsync(cancellation).ConfigureAwait(false)
            : FormCollection.Empty;

    private static byte[]? EncodeUtf8(string? text) => text is null ? null : Encoding.UTF8.GetBytes(text);
}
