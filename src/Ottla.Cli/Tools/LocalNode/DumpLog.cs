using Ottla.Cli.Dumping;
using Ottla.Cli.Options;
using Ottla.Schemas.KafkaFormats;

namespace Ottla.Cli.Tools.LocalNode;

/// <summary>
/// `ottla dump-log`: prints what is in segments, their indexes, producer snapshots and snapshots of the metadata log.
/// Reads files; needs no node.
/// </summary>
internal sealed class DumpLog : OptionTool
{
    private readonly Option _files;
    private readonly Option _printData;
    private readonly Option _deepIteration;
    private readonly Option _verifyIndexOnly;
    private readonly Option _sanityCheck;
    private readonly Option _maxMessageSize;
    private readonly Option _maxBytes;
    private readonly Option _keyDecoder;
    private readonly Option _valueDecoder;
    private readonly Option _offsetsDecoder;
    private readonly Option _transactionLogDecoder;
    private readonly Option _clusterMetadataDecoder;
    private readonly Option _shareStateDecoder;
    private readonly Option _remoteLogMetadataDecoder;
    private readonly Option _skipRecordMetadata;

    public DumpLog()
    {
        _printData = Parser.Flag("print-data-log", "Print record keys and values. Implied by any decoder option.");
        _verifyIndexOnly = Parser.Flag("verify-index-only", "Verify indexes without printing them.");
        _sanityCheck = Parser.Flag("index-sanity-check", "Run the index check that a broker runs after a crash.");
        _files = Parser.Value(
            "files",
            "String: file1, file2, ...",
            "Comma-separated list of files to dump.",
            required: true
        );
        _maxMessageSize = Parser.Value("max-message-size", "Integer: size", "Size of the largest batch.", "5242880");
        _maxBytes = Parser.Value(
            "max-bytes",
            "Integer: size",
            "Maximum number of bytes to read from a log.",
            "2147483647"
        );
        _deepIteration = Parser.Flag("deep-iteration", "Print one line per record. Implied by --print-data-log.");
        _valueDecoder = Parser.OptionalValue(
            "value-decoder-class",
            "String",
            "The decoder for values: text, json, hex, or the class name of one of Kafka's decoders.",
            "org.apache.kafka.tools.api.StringDecoder"
        );
        _keyDecoder = Parser.OptionalValue(
            "key-decoder-class",
            "String",
            "The decoder for keys; same choices as for values.",
            "org.apache.kafka.tools.api.StringDecoder"
        );
        _offsetsDecoder = Parser.Flag("offsets-decoder", "Decode records of __consumer_offsets.");
        _transactionLogDecoder = Parser.Flag("transaction-log-decoder", "Decode records of __transaction_state.");
        _clusterMetadataDecoder = Parser.Flag(
            "cluster-metadata-decoder",
            "Decode records of the cluster metadata log."
        );
        _shareStateDecoder = Parser.Flag("share-group-state-decoder", "Decode records of __share_group_state.");
        _remoteLogMetadataDecoder = Parser.Flag(
            "remote-log-metadata-decoder",
            "Decode records of __remote_log_metadata."
        );
        _skipRecordMetadata = Parser.Flag("skip-record-metadata", "When printing records, print only keys and values.");
    }

    protected override string Purpose =>
        "This tool helps to parse a log file and dump its contents to the console, useful for debugging a seemingly corrupt log segment.";

    protected override Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_files);
        // This option of Apache Kafka's tool is validated, but its value is not used.
        _ = options.Int(_maxMessageSize);
        var maxBytes = options.Int(_maxBytes)!.Value;
        var decoderGiven =
            options.Has(_offsetsDecoder)
            || options.Has(_transactionLogDecoder)
            || options.Has(_clusterMetadataDecoder)
            || options.Has(_shareStateDecoder)
            || options.Has(_remoteLogMetadataDecoder)
            || options.Has(_valueDecoder)
            || options.Has(_keyDecoder);
        var printsData = options.Has(_printData) || decoderGiven;
        var fileDumps = new IndexFilePrinter(context, options.Has(_sanityCheck), options.Has(_verifyIndexOnly));
        foreach (var path in JavaSyntax.Split(options.Text(_files)!, ','))
        {
            context.Out.WriteLine($"Dumping {path}");
            switch (Path.GetExtension(path))
            {
                case ".log" or ".checkpoint":
                    var settings = new DumpSettings(
                        PrintsRecords: options.Has(_deepIteration) || printsData,
                        PrintsKeysAndValues: printsData,
                        SkipMetadata: options.Has(_skipRecordMetadata),
                        MaxBytes: maxBytes,
                        Decoder: CreateDecoder(options)
                    );
                    new LogDump(context, settings).Print(path);
                    break;
                case ".index":
                    fileDumps.PrintOffsetIndex(path);
                    break;
                case ".timeindex":
                    fileDumps.PrintTimeIndex(path);
                    break;
                case ".txnindex":
                    fileDumps.PrintTransactionIndex(path);
                    break;
                case ".snapshot":
                    fileDumps.PrintProducerSnapshot(path);
                    break;
                default:
                    context.Error.WriteLine($"Ignoring unknown file {path}");
                    break;
            }
        }

        return Task.FromResult(0);
    }

    private IRecordDecoder CreateDecoder(ParsedOptions options)
    {
        if (options.Has(_offsetsDecoder))
            return new CoordinatorDecoder(CoordinatorLog.Groups);
        if (options.Has(_transactionLogDecoder))
            return new CoordinatorDecoder(CoordinatorLog.Transactions);
        if (options.Has(_clusterMetadataDecoder))
            return MetadataDecoder.OfCluster;
        if (options.Has(_remoteLogMetadataDecoder))
            return MetadataDecoder.OfRemoteLogs;
        if (options.Has(_shareStateDecoder))
            return new CoordinatorDecoder(CoordinatorLog.ShareGroupState);
        return new PlainDecoder(
            Decoders.Named(options.Text(_keyDecoder)!),
            Decoders.Named(options.Text(_valueDecoder)!)
        );
    }
}
