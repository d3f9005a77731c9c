import org.flywaydb.core.Flyway;

/** java FlywayMigrate.java DIRECTORY JDBC_URL: runs Flyway, which also validates every row of its table. */
public class FlywayMigrate {
  public static void main(String[] arguments) {
    Flyway.configure().locations("filesystem:" + arguments[0]).dataSource(arguments[1], "postgres", "").load().migrate();
  }
}
