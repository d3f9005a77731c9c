import java.util.Map;
import org.flywaydb.core.Flyway;

/** java FlywayMigrate.java DIRECTORY JDBC_URL [SETTING=VALUE...]: runs Flyway, which also validates every row of its table. */
public class FlywayMigrate {
  public static void main(String[] arguments) {
    var settings = Flyway.configure().locations("filesystem:" + arguments[0]);
    for (int i = 2; i < arguments.length; i++) {
      String[] setting = arguments[i].split("=", 2);
      settings.configuration(Map.of("flyway." + setting[0], setting[1]));
    }
    settings.dataSource(arguments[1], "postgres", "").load().migrate();
  }
}
