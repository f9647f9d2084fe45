import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

/**
 * Applications on Kafka's Java client.
 * `run PROPERTIES STOP_FILE DRAINS`: a transactional writer, a read-process-write loop and a consumer group, until the file exists.
 * `dump PROPERTIES`: prints every record at both isolation levels.
 */
public class Applications {
    static final Duration POLL = Duration.ofMillis(200);
    static final Properties common = new Properties();
    static volatile boolean isWritten;
    static boolean drains;

    public static void main(String[] args) throws Exception {
        common.load(Files.newBufferedReader(Path.of(args[1])));
        if (args[0].equals("dump")) {
            dump("read_uncommitted");
            dump("read_committed");
            return;
        }

        drains = Boolean.parseBoolean(args[3]);
        var threads = List.of(new Thread(() -> retry(Applications::process)), new Thread(() -> retry(Applications::read)));
        threads.forEach(Thread::start);
        retry(() -> write(Path.of(args[2])));
        isWritten = true;
        for (var thread : threads) thread.join();
    }

    static void retry(Runnable work) {
        while (true) {
            try {
                work.run();
                return;
            } catch (KafkaException | IllegalStateException failure) {
                System.out.println("retrying after " + failure);
            }
        }
    }

    static Properties with(String... settings) {
        var properties = new Properties();
        properties.putAll(common);
        for (var setting : settings) properties.put(setting.split("=")[0], setting.split("=")[1]);
        return properties;
    }

    static KafkaProducer<String, String> producer(String id) {
        return new KafkaProducer<>(with("transactional.id=" + id, "compression.type=lz4"), new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer(String group, String isolation, int recordsMax) {
        var properties = with("group.id=" + group, "isolation.level=" + isolation, "max.poll.records=" + recordsMax,
            "enable.auto.commit=false", "auto.offset.reset=earliest");
        return new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
    }

    static void write(Path stop) {
        try (var producer = producer("writer")) {
            producer.initTransactions();
            for (int round = 0; !Files.exists(stop); round++) {
                producer.beginTransaction();
                for (int i = 0; i < 9; i++) producer.send(new ProducerRecord<>("app-in", i % 3, "k" + i, UUID.randomUUID().toString()));
                producer.flush();
                java.util.concurrent.locks.LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
                if (round % 4 == 3) producer.abortTransaction();
                else producer.commitTransaction();
            }
        }
    }

    static void process() {
        try (var producer = producer("processor"); var consumer = consumer("processors", "read_committed", 50)) {
            producer.initTransactions();
            consumer.subscribe(List.of("app-in"));
            while (!isDone(consumer)) {
                var records = consumer.poll(POLL);
                if (records.isEmpty()) continue;
                producer.beginTransaction();
                for (var record : records) producer.send(new ProducerRecord<>("app-out", record.key(), record.value()));
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
                System.out.println("processed");
            }
        }
    }

    static void read() {
        try (var consumer = consumer("readers", "read_committed", 50)) {
            consumer.subscribe(List.of("app-in"));
            while (!isDone(consumer)) {
                for (var record : consumer.poll(POLL)) System.out.println("read " + record.value());
                consumer.commitSync();
            }
        }
    }

    /** The markers of the writer's last transaction can follow its commit, so this compares with the high watermarks. */
    static boolean isDone(KafkaConsumer<String, String> consumer) {
        return isWritten && (!drains || (!consumer.assignment().isEmpty() && hasReached(consumer, ends(consumer.assignment()))));
    }

    static Map<TopicPartition, Long> ends(Collection<TopicPartition> partitions) {
        try (var consumer = consumer("unused", "read_uncommitted", 1)) {
            return consumer.endOffsets(partitions);
        }
    }

    static boolean hasReached(KafkaConsumer<String, String> consumer, Map<TopicPartition, Long> ends) {
        return ends.keySet().stream().allMatch(partition -> consumer.position(partition) >= ends.get(partition));
    }

    static void dump(String isolation) {
        try (var consumer = consumer("unused", isolation, 10_000)) {
            var partitions = consumer.listTopics().values().stream().flatMap(List::stream).filter(info -> info.topic().startsWith("app-"))
                .map(info -> new TopicPartition(info.topic(), info.partition())).toList();
            consumer.assign(partitions);
            var ends = ends(partitions);
            ends.forEach((partition, end) -> System.out.println("read_range " + partition + " " + consumer.position(partition) + " " + end));
            while (!hasReached(consumer, ends)) {
                for (var record : consumer.poll(POLL)) {
                    System.out.println(String.join(" ", isolation, record.topic(), record.partition() + "@" + record.offset(),
                        record.timestampType() + "=" + record.timestamp(), record.key(), record.value()));
                }
            }
        }
    }
}
