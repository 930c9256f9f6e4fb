import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.*;

/**
 * The queries of bench.py in Kafka Streams. Arguments: BROKERS DIRECTORY THREADS. A line "QUERY INPUT NAME" starts a round,
 * which prints the time of its first record; the next line ends it. Stores are in memory, to spare it RocksDB's cost.
 * The interval join keeps RocksDB, its default: a store in memory visits every millisecond of the interval for each record.
 */
public class StreamsPeer {
  public static class Fields {
    public double temperature_c;
    public String name;
  }

  static final ObjectReader JSON =
      new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES).readerFor(Fields.class);
  static volatile boolean started;

  static Fields parse(byte[] value) {
    if (!started) {
      started = true;
      System.out.println(System.currentTimeMillis());
    }
    try {
      return JSON.readValue(value);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  static byte[] add(String key, Fields reading, byte[] sumAndCount) {
    ByteBuffer old = ByteBuffer.wrap(sumAndCount);
    return ByteBuffer.allocate(16).putDouble(old.getDouble() + reading.temperature_c).putLong(old.getLong() + 1).array();
  }

  static KeyValue<String, String> average(Windowed<String> key, byte[] sumAndCount) {
    ByteBuffer state = ByteBuffer.wrap(sumAndCount);
    double mean = state.getDouble() / state.getLong();
    return KeyValue.pair(key.key(), "{\"window_start_ms\":" + key.window().start() + ",\"c\":" + mean + "}");
  }

  static KStream<String, String> query(StreamsBuilder builder, String query, String input) {
    KStream<String, Fields> readings = builder.<String, byte[]>stream(input).mapValues(StreamsPeer::parse);
    return switch (query) {
      case "filter" -> readings.filter((key, r) -> r.temperature_c >= 28).mapValues(r -> "{\"c\":" + r.temperature_c + "}");
      case "join" -> readings.join(builder.<String, byte[]>globalTable("rooms"), (key, r) -> key,
          (r, room) -> "{\"name\":\"" + parse(room).name + "\",\"c\":" + r.temperature_c + "}");
      case "interval" -> readings.mapValues(r -> r.temperature_c).join(
          builder.<String, byte[]>stream(input + "_other").mapValues(value -> parse(value).temperature_c),
          (c, earlier) -> "{\"c\":" + c + ",\"earlier_c\":" + earlier + "}",
          JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(15), Duration.ofSeconds(10)).after(Duration.ZERO),
          StreamJoined.with(Serdes.String(), Serdes.Double(), Serdes.Double()));
      default -> readings.groupByKey()
          .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofSeconds(10)))
          .aggregate(() -> new byte[16], StreamsPeer::add, Materialized.with(Serdes.String(), Serdes.ByteArray()))
          .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
          .toStream().map(StreamsPeer::average);
    };
  }

  public static void main(String[] arguments) {
    for (Scanner lines = new Scanner(System.in); lines.hasNextLine(); ) {
      String[] round = lines.nextLine().split(" ");
      Properties settings = new Properties();
      settings.put("bootstrap.servers", arguments[0]);
      settings.put("state.dir", arguments[1]);
      settings.put("num.stream.threads", arguments[2]);
      settings.put("application.id", round[2]);
      settings.put("processing.guarantee", "exactly_once_v2");
      settings.put("commit.interval.ms", 1000);  // as edgelog-streams commits while it reads a backlog
      if (!round[0].equals("interval"))
        settings.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
      settings.put("default.key.serde", Serdes.StringSerde.class);
      settings.put("default.value.serde", Serdes.ByteArraySerde.class);
      settings.put("producer.compression.type", "lz4");
      settings.put("producer.batch.size", 262144);
      StreamsBuilder builder = new StreamsBuilder();
      query(builder, round[0], round[1]).to(round[2], Produced.with(Serdes.String(), Serdes.String()));
      started = false;
      try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
        streams.start();
        lines.nextLine();
      }
    }
  }
}
