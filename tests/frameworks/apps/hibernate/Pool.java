import com.zaxxer.hikari.HikariDataSource;
import java.net.URI;

/** The connections to DATABASE_URL. */
class Pool extends HikariDataSource {
  Pool() {
    URI url = URI.create(System.getenv("DATABASE_URL"));
    setJdbcUrl("jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath());
    setUsername(url.getUserInfo());
  }
}
