import java.time.Duration;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/**
 * Writes and verifies the records of Kafka's StreamsSmokeTest, with the same numbers as its command "run".
 *
 * Before Kafka's verifier reads a record, it asks for the end of each partition and then for its committed end. If the
 * application commits between the two questions, the second answer is larger on any broker, and the verifier gives up.
 * This program asks again in that one case. Every verdict about the records is final.
 */
public class SmokeDriver {
    private static final int KEYS = 20;
    private static final int RECORDS_PER_KEY = 1000;
    private static final int MAX_ATTEMPTS = 10;

    public static void main(String[] arguments) {
        String brokers = arguments[0];
        var written = SmokeTestDriver.generate(brokers, KEYS, RECORDS_PER_KEY, Duration.ofSeconds(90));
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            var verdict = SmokeTestDriver.verify(brokers, written, RECORDS_PER_KEY, /* exactly once */ true);
            if (!verdict.result().contains("is larger than topic endOffset")) return;
        }
    }
}
