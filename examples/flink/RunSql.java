// RunSql FILE BROKERS [SETTING=VALUE...]: runs the statements of FILE in a Flink inside this process.
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;

public class RunSql {
  public static void main(String[] args) throws Exception {
    Configuration settings = new Configuration();
    for (String setting : List.of(args).subList(2, args.length)) {
      String[] nameAndValue = setting.split("=", 2);
      settings.setString(nameAndValue[0], nameAndValue[1]);
    }
    TableEnvironment tables = TableEnvironment.create(settings);
    String script = Files.readString(Path.of(args[0])).replace("${brokers}", args[1]);
    for (String statement : script.split("(?m);\\s*$")) {
      if (!statement.isBlank()) tables.executeSql(statement).await();
    }
  }
}
