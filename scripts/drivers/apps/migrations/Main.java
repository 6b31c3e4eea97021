package apps;

import com.datastax.oss.driver.api.core.CqlSession;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Executors;
import org.cognitor.cassandra.migration.Database;
import org.cognitor.cassandra.migration.MigrationConfiguration;
import org.cognitor.cassandra.migration.MigrationRepository;
import org.cognitor.cassandra.migration.MigrationTask;
import org.flywaydb.core.Flyway;

/** Migrates one keyspace with Flyway, and one with three runs of cassandra-migration at once. */
public class Main {
  static final int RUNS = 3;
  static String host;

  public static void main(String[] args) throws Exception {
    // The libraries' threads would keep the process alive.
    Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    host = args[0];
    System.setProperty("datastax-java-driver.basic.request.consistency", "QUORUM");
    System.setProperty("datastax-java-driver.basic.request.timeout", "20s");
    try (var session = connect()) {
      for (var keyspace : List.of("flyway", "locked")) {
        session.execute("CREATE KEYSPACE " + keyspace + " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}");
      }
      flyway();
      System.out.println("Flyway ran " + scripts(session, "flyway"));
      migrateAtOnce();
      System.out.println("cassandra-migration ran " + scripts(session, "locked"));
    }
    System.exit(0);
  }

  static CqlSession connect() {
    return CqlSession.builder().addContactPoint(new InetSocketAddress(host, 9042)).withLocalDatacenter("datacenter1").build();
  }

  /** Each run of a script adds a row with its number. */
  static List<Integer> scripts(CqlSession session, String keyspace) {
    return session.execute("SELECT script FROM " + keyspace + ".runs").all().stream().map(row -> row.getInt(0)).sorted().toList();
  }

  static void flyway() {
    var url = "jdbc:cassandra://" + host + ":9042/flyway?localdatacenter=datacenter1&consistency=QUORUM&requesttimeout=20000";
    var flyway = Flyway.configure().dataSource(url, null, null).defaultSchema("flyway")
        .locations("classpath:flyway").sqlMigrationSuffixes(".cql").load();
    flyway.migrate();
    flyway.migrate();
    flyway.validate();
  }

  static void migrateAtOnce() throws Exception {
    var connected = new CyclicBarrier(RUNS);
    Callable<Void> run = () -> {
      try (var session = connect()) {
        connected.await();
        var database = new Database(session, new MigrationConfiguration().withKeyspaceName("locked"));
        boolean withLock = true;
        new MigrationTask(database, new MigrationRepository("locked"), withLock).migrate();
      }
      return null;
    };
    var pool = Executors.newFixedThreadPool(RUNS);
    try {
      for (var result : pool.invokeAll(Collections.nCopies(RUNS, run))) {
        result.get();
      }
    } finally {
      pool.shutdown();
    }
  }
}
