import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/** Prints which nodes the Java driver takes for replicas: see ../README.md. */
public class Replicas {
  public static void main(String[] args) {
    for (var host : args[0].split(" ")) {
      var config = DriverConfigLoader.programmaticBuilder()
          .withDuration(DefaultDriverOption.METADATA_SCHEMA_REQUEST_TIMEOUT, Duration.ofSeconds(30))
          // All keyspaces, so that it parses those of the system too.
          .withStringList(DefaultDriverOption.METADATA_SCHEMA_REFRESHED_KEYSPACES, List.of())
          .withInt(DefaultDriverOption.NETTY_IO_SHUTDOWN_QUIET_PERIOD, 0)
          .withInt(DefaultDriverOption.NETTY_ADMIN_SHUTDOWN_QUIET_PERIOD, 0);
      try (var session = CqlSession.builder().withConfigLoader(config.build())
          .addContactPoint(new InetSocketAddress(host, 9042)).withLocalDatacenter("dc1").build()) {
        var ring = session.getMetadata().getTokenMap().orElseThrow();
        for (var keyspace : args[1].split(" ")) {
          for (var key : args[2].split(" ")) {
            var nodes = ring.getReplicas(keyspace, ByteBuffer.wrap(key.getBytes())).stream();
            System.out.println(String.join(" ", nodes.map(n -> n.getBroadcastRpcAddress().orElseThrow().getAddress().getHostAddress()).toList()));
          }
        }
      }
    }
  }
}
