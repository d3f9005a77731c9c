import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import jakarta.persistence.LockModeType;
import jakarta.persistence.criteria.Expression;
import jakarta.persistence.criteria.Path;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Field;
import java.net.URL;
import java.net.URLClassLoader;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.flywaydb.core.internal.license.VersionPrinter;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.Version;
import org.hibernate.cfg.Configuration;
import org.hibernate.query.sqm.internal.SqmCriteriaNodeBuilder;
import org.hibernate.query.sqm.tree.domain.SqmPath;

/** Serves the requests that tests/frameworks/README.md describes. */
public class Server {
  record Step(String action, String model, String key, Long id, Map<String, Object> values, boolean locks) {}

  private static final ObjectMapper JSON =
      new ObjectMapper().registerModule(new SimpleModule().addSerializer(Instant.class, ToStringSerializer.instance));
  private static final Map<String, Object> LOADED = new HashMap<>();
  private static final Map<String, Class<?>> MODELS = new HashMap<>();

  public static void main(String[] arguments) throws Exception {
    loadModels();
    Configuration configuration = new Configuration();
    configuration.getProperties().put("jakarta.persistence.nonJtaDataSource", new Pool());
    MODELS.values().forEach(configuration::addAnnotatedClass);
    try (SessionFactory sessions = configuration.buildSessionFactory()) {
      reply(Map.of("version", "Hibernate " + Version.getVersionString() + ", Flyway " + VersionPrinter.getVersion()));
      for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
        reply(serve(sessions, JSON.readValue(input.nextLine(), Step[].class)));
      }
    }
  }

  /** The entities are not on the class path, so that all releases can share one archive of loaded classes. */
  private static void loadModels() throws Exception {
    ClassLoader loader = new URLClassLoader(new URL[] {new File("target/classes").toURI().toURL()});
    Thread.currentThread().setContextClassLoader(loader);
    for (String file : new File("src/main/java/shop").list()) {
      String name = file.replace(".java", "");
      MODELS.put(name, loader.loadClass("shop." + name));
    }
  }

  private static void reply(Map<String, Object> message) throws Exception {
    System.out.println(JSON.writeValueAsString(message));
  }

  private static Map<String, Object> serve(SessionFactory sessions, Step[] steps) {
    List<Object> results = new ArrayList<>();
    try {
      sessions.inTransaction(session -> {
        for (Step step : steps) {
          try {
            results.add(perform(session, step, step.id != null || results.isEmpty() ? step.id : results.get(0)));
          } catch (ReflectiveOperationException | IOException error) {
            throw new IllegalArgumentException(error);
          }
        }
      });
      return Map.of("results", results);
    } catch (RuntimeException error) {
      return Map.of("error", error.toString());
    }
  }

  private static Object perform(Session session, Step step, Object id) throws ReflectiveOperationException, IOException {
    if (step.action.equals("upsert")) return upsert(session, step, MODELS.get(step.model));
    Object detached = LOADED.remove(step.model + id);
    if (detached != null) return session.getIdentifier(session.merge(JSON.updateValue(detached, step.values)));
    Object row = step.action.equals("insert") ? null : find(session, step, id);
    if (step.action.equals("load")) return LOADED.put(step.model + id, row);
    if (step.action.equals("read")) return row;
    if (step.action.equals("delete")) {
      session.remove(row);
      return id;
    }
    if (row == null) {
      row = MODELS.get(step.model).getConstructor().newInstance();
      step.values.put(step.key, id);
    }
    session.persist(JSON.updateValue(row, step.values));
    return session.getIdentifier(row);
  }

  /** With the criteria API, because each instance would spend a second on starting the HQL parser. */
  private static <T> Object upsert(Session session, Step step, Class<T> model) throws ReflectiveOperationException {
    T row = JSON.convertValue(step.values, model);
    var builder = session.getCriteriaBuilder();
    var insert = builder.createCriteriaInsertValues(model);
    var conflict = insert.onConflict().conflictOnConstraintAttributes(step.key);
    var update = conflict.onConflictDoUpdate();
    List<Path<?>> columns = new ArrayList<>();
    List<Expression<?>> values = new ArrayList<>();
    for (Field field : model.getFields()) {
      boolean isDate = field.getType() == Instant.class;
      if (!isDate && !step.values.containsKey(field.getName())) continue;
      Path<Object> column = insert.getTarget().get(field.getName());
      Expression<Object> proposed = conflict.getExcludedRoot().get(field.getName());
      columns.add(column);
      values.add(((SqmCriteriaNodeBuilder) builder).value(isDate ? Instant.now() : field.get(row), (SqmPath<Object>) column));
      update.<Object>set(column, proposed);
    }
    insert.setInsertionTargetPaths(columns);
    session.createMutationQuery(insert.values(builder.values(values))).executeUpdate();
    return session.getIdentifier(find(session, step, step.values.get(step.key)));
  }

  private static Object find(Session session, Step step, Object id) throws NoSuchFieldException {
    Class<?> model = MODELS.get(step.model);
    Object key = JSON.convertValue(id, model.getField(step.key).getType());
    if (step.key.equals("id")) {
      return session.find(model, key, step.action.equals("update") && step.locks ? LockModeType.PESSIMISTIC_WRITE : LockModeType.NONE);
    }
    var builder = session.getCriteriaBuilder();
    var query = builder.createQuery(model);
    return session.createQuery(query.where(builder.equal(query.from(model).get(step.key), key))).getSingleResultOrNull();
  }
}
