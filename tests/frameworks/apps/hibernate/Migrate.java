import org.flywaydb.core.Flyway;

/** Validates Flyway's history and applies what is pending, as Spring Boot does at start-up. */
public class Migrate {
  public static void main(String[] arguments) {
    try (Pool pool = new Pool()) {
      Flyway.configure().locations("filesystem:src/main/resources/db/migration").dataSource(pool).load().migrate();
    }
  }
}
