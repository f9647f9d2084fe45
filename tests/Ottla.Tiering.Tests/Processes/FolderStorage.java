import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.server.log.remote.storage.*;

/** A storage plugin for Apache Kafka in tests and benchmarks: a directory, in the object layout of Aiven's plugin. */
public class FolderStorage implements RemoteStorageManager {
    private static final int CHUNK_BYTES = 4 << 20;
    private static final Set<String> FIELDS = Set.of("version", "chunkIndex", "segmentIndexes", "compression", "remoteLogSegmentMetadata");
    private static final Map<IndexType, String> NAMES = Map.of(
        IndexType.OFFSET, "offset", IndexType.TIMESTAMP, "timestamp", IndexType.PRODUCER_SNAPSHOT, "producerSnapshot",
        IndexType.LEADER_EPOCH, "leaderEpoch", IndexType.TRANSACTION, "transaction");

    private final ObjectMapper json = new ObjectMapper();
    private Path root;

    @Override
    public void configure(Map<String, ?> configs) {
        root = Paths.get(configs.get("storage.root").toString());
    }

    @Override
    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data)
        throws RemoteStorageException {
        try {
            Files.createDirectories(path(segment, "log").getParent());
            Files.copy(data.logSegment(), path(segment, "log"));
            ObjectNode manifest = json.createObjectNode().put("version", "1").put("compression", false);
            int size = segment.segmentSizeInBytes();
            manifest.putObject("chunkIndex").put("type", "fixed").put("originalChunkSize", CHUNK_BYTES).put("originalFileSize", size)
                .put("transformedChunkSize", CHUNK_BYTES).put("finalTransformedChunkSize", (size - 1) % CHUNK_BYTES + 1);

            byte[] epochs = new byte[data.leaderEpochIndex().remaining()];
            data.leaderEpochIndex().duplicate().get(epochs);
            ObjectNode ranges = manifest.putObject("segmentIndexes");
            ByteArrayOutputStream indexes = new ByteArrayOutputStream();
            add(ranges, indexes, IndexType.OFFSET, Files.readAllBytes(data.offsetIndex()));
            add(ranges, indexes, IndexType.TIMESTAMP, Files.readAllBytes(data.timeIndex()));
            add(ranges, indexes, IndexType.PRODUCER_SNAPSHOT, Files.readAllBytes(data.producerSnapshotIndex()));
            add(ranges, indexes, IndexType.LEADER_EPOCH, epochs);
            if (data.transactionIndex().isPresent()) {
                add(ranges, indexes, IndexType.TRANSACTION, Files.readAllBytes(data.transactionIndex().get()));
            } else {
                ranges.putNull(NAMES.get(IndexType.TRANSACTION));
            }

            Files.write(path(segment, "indexes"), indexes.toByteArray());
            Files.write(path(segment, "rsm-manifest"), json.writeValueAsBytes(manifest));
            return Optional.empty();
        } catch (IOException failure) {
            throw new RemoteStorageException(failure);
        }
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        return open(path(segment, "log"), start);
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int end) throws RemoteStorageException {
        return fetchLogSegment(segment, start);
    }

    @Override
    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        try {
            JsonNode manifest = json.readTree(path(segment, "rsm-manifest").toFile());
            for (Iterator<String> names = manifest.fieldNames(); names.hasNext();) {
                String name = names.next();
                // Aiven's plugin refuses unknown fields too.
                if (!FIELDS.contains(name)) throw new IOException("Unknown field " + name);
            }

            JsonNode range = manifest.get("segmentIndexes").get(NAMES.get(type));
            if (range.isNull()) throw new RemoteResourceNotFoundException("No index " + type);
            try (InputStream indexes = open(path(segment, "indexes"), range.get("position").asInt())) {
                return new ByteArrayInputStream(indexes.readNBytes(range.get("size").asInt()));
            }
        } catch (IOException failure) {
            throw new RemoteStorageException(failure);
        }
    }

    @Override
    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        try {
            for (String suffix : List.of("rsm-manifest", "indexes", "log")) Files.deleteIfExists(path(segment, suffix));
        } catch (IOException failure) {
            throw new RemoteStorageException(failure);
        }
    }

    @Override
    public void close() {
    }

    private static void add(ObjectNode ranges, ByteArrayOutputStream indexes, IndexType type, byte[] index) {
        ranges.putObject(NAMES.get(type)).put("position", indexes.size()).put("size", index.length);
        indexes.writeBytes(index);
    }

    private static InputStream open(Path path, int position) throws RemoteStorageException {
        try {
            InputStream stream = Files.newInputStream(path);
            stream.skipNBytes(position);
            return stream;
        } catch (IOException failure) {
            throw new RemoteResourceNotFoundException(failure);
        }
    }

    private Path path(RemoteLogSegmentMetadata segment, String suffix) {
        var partition = segment.topicIdPartition();
        return root.resolve(String.format(
            "%s-%s/%d/%020d-%s.%s", partition.topic(), partition.topicId(), partition.partition(), segment.startOffset(),
            segment.remoteLogSegmentId().id(), suffix));
    }
}
