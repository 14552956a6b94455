import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

/**
 * The applications and the auditor of scripts/test-failover, on Kafka's own client library.
 *
 * <p>Each line of the input is a command. Each line of the output is an event, which begins with its time in
 * milliseconds. A record's key is its id, as in "west/orders/17": the cluster that it was sent to, the producer, and a
 * number.
 */
public class Clients {
    /** How far the consumers stay behind the producers. */
    static final long DELAY_MILLISECONDS = 3000;
    static final AtomicLong numbers = new AtomicLong();
    /** The current thread of each application. A thread ends when another one replaces it. */
    static final Map<String, Thread> applications = new ConcurrentHashMap<>();
    static volatile boolean isPaused;
    /** The number of the latest 'drain' command. */
    static volatile String drain = "";

    interface Application {
        void run() throws Exception;
    }

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            try {
                execute(words[0], words[1], Arrays.copyOfRange(words, 2, words.length));
                log("done", words[0], "ok");
            } catch (Exception error) {
                log("done", words[0], error.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    static void execute(String number, String command, String[] a) throws Exception {
        switch (command) {
            case "produce" -> restart(a[0], () -> produce(a[0], a[1], a[2], a[3], Long.parseLong(a[4])));
            case "produce-impatiently" -> restart(a[0], () -> produce(a[0], a[1], a[2], a[3], Long.parseLong(a[4]),
                "request.timeout.ms", 4000, "delivery.timeout.ms", 5000, "max.block.ms", 5000));
            case "transact" -> restart(a[0], () -> transact(a[0], a[1], a[2], a[3]));
            case "consume" -> restart(a[0], () -> consume(a[0], a[1], a[2], a[3], a[4]));
            case "pause" -> isPaused = true;
            case "resume" -> isPaused = false;
            case "drain" -> drain = number;
            case "create" -> create(a[0], a[1], Integer.parseInt(a[2]));
            case "grant" -> grant(a[0], a[1]);
            case "oversize" -> oversize(a[0], a[1], a[2]);
            case "dump" -> dump(number, a[0], Pattern.compile(a[1]));
            case "members" -> members(number, a[0], a[1]);
            default -> throw new IllegalArgumentException("unknown command " + command);
        }
    }

    static void log(Object... words) {
        System.out.println(
            System.currentTimeMillis() + " " + Arrays.stream(words).map(String::valueOf).collect(Collectors.joining(" ")));
    }

    /** Replaces an application, as a restart with other bootstrap servers does. It also starts again after an error. */
    static void restart(String name, Application application) {
        var thread = new Thread(() -> {
            while (isCurrent(name)) {
                try {
                    application.run();
                } catch (Exception error) {
                    log("error", name, error.toString().replace('\n', ' '));
                    java.util.concurrent.locks.LockSupport.parkNanos(500_000_000);
                }
            }
        });
        Thread old = applications.put(name, thread);
        if (old != null) old.interrupt();
        thread.start();
    }

    static boolean isCurrent(String name) {
        return applications.get(name) == Thread.currentThread();
    }

    static Map<String, Object> settings(String servers, Object... pairs) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers));
        if (servers.endsWith(":9094")) {
            settings.putAll(Map.of("security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "sasl.jaas.config",
                "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"shop\" password=\"shop\";"));
        }
        if (servers.endsWith(":9095")) {
            settings.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", "SCRAM-SHA-512", "sasl.jaas.config",
                "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"shop\" password=\"shop\";",
                "ssl.truststore.type", "PEM", "ssl.truststore.location", "certificate.pem"));
        }
        for (int i = 0; i < pairs.length; i += 2) settings.put((String) pairs[i], pairs[i + 1]);
        return settings;
    }

    static Producer<String, String> producer(String servers, Object... pairs) {
        return new KafkaProducer<>(settings(servers, pairs), new StringSerializer(), new StringSerializer());
    }

    static Consumer<String, String> consumer(String servers, Object... pairs) {
        var settings = settings(servers, pairs);
        settings.putAll(Map.of("isolation.level", "read_committed", "enable.auto.commit", false));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    static String send(Producer<String, String> producer, String name, String cluster, String topic) throws Exception {
        String id = cluster + "/" + name + "/" + numbers.incrementAndGet();
        producer.send(new ProducerRecord<>(topic, id, id)).get();
        return id;
    }

    static void waitWhilePaused(String name) throws InterruptedException {
        if (isPaused) log("paused", name);
        while (isPaused) Thread.sleep(50);
    }

    static void produce(String name, String cluster, String servers, String topic, long interval, Object... pairs)
        throws Exception {
        var producer = producer(servers, pairs);
        try {
            while (isCurrent(name)) {
                waitWhilePaused(name);
                log("acknowledged", name, cluster, send(producer, name, cluster, topic));
                Thread.sleep(interval);
            }
        } finally {
            producer.close(Duration.ZERO);
        }
    }

    /** Writes two transactions of two records each second, and aborts every third one. */
    static void transact(String name, String cluster, String servers, String topic) throws Exception {
        var producer = producer(servers, "transactional.id", name);
        try {
            producer.initTransactions();
            for (int count = 1; isCurrent(name); count++) {
                waitWhilePaused(name);
                producer.beginTransaction();
                var ids = List.of(send(producer, name, cluster, topic), send(producer, name, cluster, topic));
                boolean commits = count % 3 != 0;
                if (commits) producer.commitTransaction();
                else producer.abortTransaction();
                for (String id : ids) log(commits ? "acknowledged" : "aborted", name, cluster, id);
                Thread.sleep(500);
            }
        } finally {
            producer.close(Duration.ZERO);
        }
    }

    /** Reads with the default auto.offset.reset, so a partition without a committed offset loses its backlog. */
    static void consume(String group, String cluster, String servers, String kind, String topics) throws Exception {
        // The default session of 45 s would only make the test wait longer for the groups of a lost cluster to empty.
        var consumer = consumer(servers, "group.id", group, "session.timeout.ms", 10_000);
        try {
            if (kind.equals("pattern")) consumer.subscribe(Pattern.compile(topics));
            else consumer.subscribe(List.of(topics.split(",")));
            String drained = "";
            while (isCurrent(group)) {
                var records = consumer.poll(Duration.ofMillis(500));
                for (var partition : records.partitions()) {
                    for (var record : records.records(partition)) {
                        if (record.timestamp() > System.currentTimeMillis() - DELAY_MILLISECONDS) {
                            consumer.seek(partition, record.offset());
                            break;
                        }
                        log("read", group, cluster, record.key());
                    }
                }
                if (consumer.assignment().isEmpty()) continue;
                consumer.assignment().forEach(consumer::position);
                consumer.commitSync();
                String wanted = drain;
                if (!wanted.equals(drained) && isAtEnd(consumer)) log("drained", group, drained = wanted);
                Thread.sleep(500);
            }
        } finally {
            Thread.interrupted();
            consumer.close(Duration.ofSeconds(1));
        }
    }

    static boolean isAtEnd(Consumer<String, String> consumer) {
        return consumer.endOffsets(consumer.assignment()).entrySet().stream()
            .allMatch(end -> consumer.position(end.getKey()) >= end.getValue());
    }

    static void create(String servers, String topic, int partitions) throws Exception {
        try (var admin = Admin.create(settings(servers))) {
            var description = new NewTopic(topic, Optional.of(partitions), Optional.<Short>empty())
                .configs(Map.of("max.message.bytes", "2000000"));
            admin.createTopics(List.of(description)).all().get();
        }
    }

    /** Lets the user of the second listener write to a topic. */
    static void grant(String servers, String topic) throws Exception {
        try (var admin = Admin.create(settings(servers))) {
            var entry = new AccessControlEntry("User:shop", "*", AclOperation.WRITE, AclPermissionType.ALLOW);
            var pattern = new ResourcePattern(ResourceType.TOPIC, topic, PatternType.LITERAL);
            admin.createAcls(List.of(new AclBinding(pattern, entry))).all().get();
        }
    }

    /** Writes a record that the topic accepts and MirrorMaker's producer does not, which fails the mirror's task. */
    static void oversize(String cluster, String servers, String topic) throws Exception {
        try (var producer = producer(servers, "max.request.size", 2_000_000)) {
            String id = cluster + "/oversize/" + numbers.incrementAndGet();
            producer.send(new ProducerRecord<>(topic, id, "x".repeat(1_500_000))).get();
            log("acknowledged", "oversize", cluster, id);
        }
    }

    /** Logs the key of every committed record in the matching topics. */
    static void dump(String number, String servers, Pattern topics) {
        try (var consumer = consumer(servers, "fetch.max.wait.ms", 50)) {
            var partitions = consumer.listTopics().values().stream().flatMap(List::stream)
                .filter(partition -> topics.matcher(partition.topic()).matches())
                .map(partition -> new TopicPartition(partition.topic(), partition.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            var ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    String key = String.valueOf(record.key()).replaceAll("[^!-~]", "?");
                    log("result", number, record.topic(), record.partition(), record.offset(), key);
                }
            }
        }
    }

    static void members(String number, String servers, String groups) throws Exception {
        try (var admin = Admin.create(settings(servers))) {
            for (var group : admin.describeConsumerGroups(List.of(groups.split(","))).all().get().values()) {
                for (var member : group.members()) log("result", number, group.groupId(), member.clientId());
            }
        }
    }
}
