import static com.datastax.oss.driver.api.core.ConsistencyLevel.QUORUM;

import com.datastax.oss.driver.api.core.CqlSession;
import java.net.InetSocketAddress;

/** Adds a row with the Java driver, and prints the rows so far. */
public class Tugs {
  public static void main(String[] args) {
    var node = new InetSocketAddress("127.0.0.1", 9042);
    try (var session = CqlSession.builder().addContactPoint(node).withLocalDatacenter("datacenter1").withKeyspace("harbour").build()) {
      var insert = session.prepare("INSERT INTO assists (tug, at, ship) VALUES (?, now(), ?)");
      var select = session.prepare("SELECT ship FROM assists WHERE tug = ?");
      session.execute(insert.bind("Knot", "Limosa").setConsistencyLevel(QUORUM));
      System.out.println(session.execute(select.bind("Knot").setConsistencyLevel(QUORUM)).map(row -> row.getString("ship")).all());
    }
  }
}
