import org.flywaydb.core.Flyway;

/** Validates Flyway's history and applies what is pending, as Spring Boot does at start-up. With "validate", nothing may be pending. */
public class Migrate {
  public static void main(String[] arguments) {
    try (Pool pool = new Pool()) {
      Flyway flyway = Flyway.configure().locations("filesystem:src/main/resources/db/migration").dataSource(pool).load();
      if (arguments.length > 0) flyway.validate();
      else flyway.migrate();
    }
  }
}
