// Runs SQL in a local Spark and writes each answer as JSON lines. lake_readers.py starts it.
// The arguments are pairs of an output file and a query. Spark's settings are system properties.
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.spark.sql.SparkSession;

public class SparkQuery {
  public static void main(String[] arguments) throws Exception {
    try (SparkSession spark = SparkSession.builder().master("local[2]").getOrCreate()) {
      for (int i = 0; i + 1 < arguments.length; i += 2) {
        Files.write(Path.of(arguments[i]), spark.sql(arguments[i + 1]).toJSON().collectAsList());
      }
    }
  }
}
