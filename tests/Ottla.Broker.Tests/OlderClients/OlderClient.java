import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

/**
 * Runs one scenario and prints what it observes. It uses only the API that all clients from 2.1 to 3.9 have.
 * The arguments are the bootstrap server and the scenario. The topic "orders" must exist with two empty partitions.
 */
@SuppressWarnings("deprecation")
public class OlderClient {
    static final TopicPartition FIRST = new TopicPartition("orders", 0);
    static final TopicPartition SECOND = new TopicPartition("orders", 1);
    static final Duration POLL_TIME = Duration.ofMillis(100);

    static String server;

    public static void main(String[] arguments) throws Exception {
        server = arguments[0];
        switch (arguments[1]) {
            case "produce" -> produce();
            case "group" -> group();
            case "transactions" -> transactions();
            case "admin" -> admin();
            default -> throw new IllegalArgumentException("Unknown scenario: " + arguments[1]);
        }
    }

    static void produce() throws Exception {
        long timestamp = 1000;
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            try (var producer = producer("compression.type", codec, "enable.idempotence", "true")) {
                var record = new ProducerRecord<>("orders", 0, timestamp, "key", codec);
                record.headers().add("trace", "7".getBytes(StandardCharsets.UTF_8));
                System.out.println("wrote " + producer.send(record).get().offset());
                timestamp += 1000;
            }
        }

        try (var consumer = consumer()) {
            consumer.assign(List.of(FIRST));
            for (var record : read(consumer, 5)) {
                String trace = new String(record.headers().lastHeader("trace").value(), StandardCharsets.UTF_8);
                System.out.printf(
                    "read %d %d %s %s %s%n", record.offset(), record.timestamp(), trace, record.key(), record.value());
            }
            System.out.println("offset at 2500: " + consumer.offsetsForTimes(Map.of(FIRST, 2500L)).get(FIRST).offset());
        }
    }

    static void group() throws Exception {
        try (var producer = producer(); var staying = consumer()) {
            staying.subscribe(List.of("orders"));
            try (var leaving = consumer()) {
                leaving.subscribe(List.of("orders"));
                waitUntil("each member has one partition", () -> {
                    staying.poll(POLL_TIME);
                    leaving.poll(POLL_TIME);
                    return staying.assignment().size() == 1 && leaving.assignment().size() == 1;
                });
                send(producer, staying.assignment().iterator().next(), "for the first member");
                send(producer, leaving.assignment().iterator().next(), "for the second member");
                for (var member : List.of(staying, leaving)) {
                    System.out.println(values(read(member, 1)));
                    member.commitSync();
                }
            }

            waitUntil("the remaining member has both partitions", () -> {
                staying.poll(POLL_TIME).forEach(record -> System.out.println("repeated: " + record.value()));
                return staying.assignment().size() == 2;
            });
            send(producer, FIRST, "later");
            send(producer, SECOND, "later");
            System.out.println(values(read(staying, 2)));
        }
    }

    static void transactions() throws Exception {
        try (var producer = producer("transactional.id", "till");
             var successor = producer("transactional.id", "till")) {
            producer.initTransactions();
            producer.beginTransaction();
            send(producer, FIRST, "committed");
            producer.sendOffsetsToTransaction(Map.of(SECOND, new OffsetAndMetadata(7)), "billing");
            producer.commitTransaction();

            producer.beginTransaction();
            send(producer, FIRST, "aborted");
            producer.sendOffsetsToTransaction(Map.of(SECOND, new OffsetAndMetadata(8)), "billing");
            producer.abortTransaction();

            producer.beginTransaction();
            send(producer, FIRST, "fenced");
            successor.initTransactions();
            try {
                producer.commitTransaction();
            } catch (KafkaException refusal) {
                System.out.println(refusal.getClass().getSimpleName());
            }

            successor.beginTransaction();
            send(successor, FIRST, "last");
            successor.commitTransaction();
        }

        try (var committed = consumer("isolation.level", "read_committed"); var uncommitted = consumer()) {
            committed.assign(List.of(FIRST));
            uncommitted.assign(List.of(FIRST));
            System.out.println(values(read(committed, 2)));
            System.out.println(values(read(uncommitted, 4)));
            System.out.println("group offset " + committed.committed(SECOND).offset());
        }
    }

    static void admin() throws Exception {
        try (var admin = AdminClient.create(configs()); var producer = producer(); var consumer = consumer()) {
            System.out.println("broker " + admin.describeCluster().nodes().get().iterator().next().id());
            var created = List.of(new NewTopic("created", 1, (short) 1));
            admin.createTopics(created).all().get();
            try {
                admin.createTopics(created).all().get();
            } catch (ExecutionException refusal) {
                System.out.println(refusal.getCause().getClass().getSimpleName());
            }

            admin.createPartitions(Map.of("orders", NewPartitions.increaseTo(3))).all().get();
            waitUntil("the topic has three partitions", () ->
                admin.describeTopics(List.of("orders")).all().get().get("orders").partitions().size() == 3);

            var topic = new ConfigResource(ConfigResource.Type.TOPIC, "orders");
            var config = new Config(List.of(new ConfigEntry("retention.ms", "86400000")));
            admin.alterConfigs(Map.of(topic, config)).all().get();
            Callable<ConfigEntry> retention = () ->
                admin.describeConfigs(List.of(topic)).all().get().get(topic).get("retention.ms");
            waitUntil("the retention has changed", () -> retention.call().value().equals("86400000"));
            System.out.println(retention.call().source());

            var pattern = new ResourcePattern(ResourceType.TOPIC, "ord", PatternType.PREFIXED);
            var entry = new AccessControlEntry("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW);
            var acls = List.of(new AclBinding(pattern, entry));
            admin.createAcls(acls).all().get();
            waitUntil("the ACL is listed", () ->
                List.copyOf(admin.describeAcls(AclBindingFilter.ANY).values().get()).equals(acls));

            send(producer, FIRST, "deleted");
            var deletion = admin.deleteRecords(Map.of(FIRST, RecordsToDelete.beforeOffset(1)));
            System.out.println("log start " + deletion.lowWatermarks().get(FIRST).get().lowWatermark());

            consumer.commitSync(Map.of(FIRST, new OffsetAndMetadata(1)));
            System.out.println("group " + admin.listConsumerGroups().all().get().iterator().next().groupId());
            System.out.println(admin.describeConsumerGroups(List.of("billing")).all().get().get("billing").state());
            var offsets = admin.listConsumerGroupOffsets("billing").partitionsToOffsetAndMetadata().get();
            System.out.println("group offset " + offsets.get(FIRST).offset());

            admin.deleteTopics(List.of("created")).all().get();
            waitUntil("the topic is deleted", () -> admin.listTopics().names().get().equals(Set.of("orders")));
        }
    }

    static Map<String, Object> configs(String... namesAndValues) {
        var configs = new HashMap<String, Object>(Map.of("bootstrap.servers", server));
        for (int i = 0; i < namesAndValues.length; i += 2)
            configs.put(namesAndValues[i], namesAndValues[i + 1]);
        return configs;
    }

    static Producer<String, String> producer(String... namesAndValues) {
        return new KafkaProducer<>(configs(namesAndValues), new StringSerializer(), new StringSerializer());
    }

    static Consumer<String, String> consumer(String... namesAndValues) {
        var configs = configs(namesAndValues);
        configs.put("group.id", "billing");
        configs.put("auto.offset.reset", "earliest");
        configs.put("enable.auto.commit", "false");
        configs.put("heartbeat.interval.ms", "100");
        return new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
    }

    static void send(Producer<String, String> producer, TopicPartition partition, String value) throws Exception {
        producer.send(new ProducerRecord<>(partition.topic(), partition.partition(), null, value)).get();
    }

    static List<ConsumerRecord<String, String>> read(Consumer<String, String> consumer, int count) throws Exception {
        var records = new ArrayList<ConsumerRecord<String, String>>();
        waitUntil(count + " records have arrived", () -> {
            consumer.poll(POLL_TIME).forEach(records::add);
            return records.size() >= count;
        });
        return records;
    }

    static List<String> values(List<ConsumerRecord<String, String>> records) {
        return records.stream().map(ConsumerRecord::value).toList();
    }

    static void waitUntil(String description, Callable<Boolean> condition) throws Exception {
        long start = System.nanoTime();
        while (!condition.call()) {
            if (System.nanoTime() - start > Duration.ofSeconds(60).toNanos())
                throw new IllegalStateException("After 60 s, it is still false that " + description + ".");
            Thread.sleep(10);
        }
    }
}
