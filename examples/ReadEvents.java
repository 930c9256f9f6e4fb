// java -cp 'KAFKA/libs/*' ReadEvents.java BROKERS TOPIC: prints each event with its site, device and time.
// See docs/use/reading-events.md.
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class ReadEvents {
  public static void main(String[] args) {
    Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", "read-events-java",
        "auto.offset.reset", "earliest", "isolation.level", "read_committed");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[1]));
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          if (record.value() == null) continue;  // a fence, not an event
          String[] siteAndDevice = Objects.toString(record.key(), "").split("/", 2);
          boolean trusted = header(record, "edgelog.clock").equals("ok");
          long timeMs = trusted ? Long.parseLong(header(record, "edgelog.time")) : record.timestamp();
          System.out.println(timeMs + " " + String.join(" ", siteAndDevice) + " " + record.value());
        }
      }
    }
  }

  static String header(ConsumerRecord<?, ?> record, String name) {
    var header = record.headers().lastHeader(name);
    return header == null ? "" : new String(header.value(), StandardCharsets.UTF_8);
  }
}
