import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import com.datastax.oss.driver.api.core.cql.*;
import com.datastax.oss.driver.api.core.data.CqlDuration;
import com.datastax.oss.driver.api.core.ssl.ProgrammaticSslEngineFactory;
import com.datastax.oss.driver.internal.core.context.InternalDriverContext;
import java.io.FileInputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.InetSocketAddress;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Takes the steps of ../README.md with the Java driver. */
public class Steps {
  static final Map<String, PreparedStatement> prepared = new HashMap<>();
  static CqlSession session;

  public static void main(String[] args) {
    for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
      try {
        System.out.println("ok " + step(lines.next(), lines.nextLine().strip()));
      } catch (Exception error) {
        System.out.println("error " + error.toString().replace('\n', ' '));
      }
    }
    session.close();
  }

  static Object step(String name, String rest) throws Exception {
    switch (name) {
      case "connect" -> connect(rest.split(" "));
      case "do" -> {
        awaitControl();
        same(session.execute(rest).getExecutionInfo().isSchemaInAgreement(), true);
      }
      case "values" -> values(Integer.parseInt(rest));
      case "fill" -> range(rest).forEach(Steps::fill);
      case "batch" -> session.execute(BatchStatement.newInstance(BatchType.LOGGED).addAll(range(rest).mapToObj(Steps::insertTug).toList()));
      case "work" -> range(rest).mapToObj(Steps::work).toList().forEach(CompletableFuture::join);
      case "tables" -> {
        return session.getMetadata().getKeyspace("harbour").orElseThrow().getTables().size();
      }
      case "page" -> {
        var column = new LongSummaryStatistics();
        session.execute(rest).forEach(row -> column.accept(row.getInt(0)));
        return column.getCount() + " " + column.getSum();
      }
      default -> throw new IllegalArgumentException("no step " + name);
    }
    return "";
  }

  static void connect(String[] args) throws Exception {
    if (session != null) {
      session.closeAsync();
    }
    prepared.clear();
    var config = DriverConfigLoader.programmaticBuilder()
        .withString(DefaultDriverOption.REQUEST_CONSISTENCY, "LOCAL_QUORUM")
        .withBoolean(DefaultDriverOption.REQUEST_DEFAULT_IDEMPOTENCE, true)
        .withInt(DefaultDriverOption.REQUEST_PAGE_SIZE, 1000)
        // A definition lasts until the driver has read the schema again, which it puts off while
        // other clients change it. And five nodes and five clients may share two cores.
        .withDuration(DefaultDriverOption.REQUEST_TIMEOUT, Duration.ofSeconds(12))
        // By default the driver waits a second after each definition.
        .withDuration(DefaultDriverOption.METADATA_SCHEMA_WINDOW, Duration.ofMillis(50));
    var builder = CqlSession.builder().withConfigLoader(config.build()).withApplicationName("steps timeout=12s")
        .addContactPoint(new InetSocketAddress(args[0], 9042)).withLocalDatacenter("datacenter1");
    if (args.length > 1) {
      builder.withAuthCredentials(args[1], args[2]).withSslEngineFactory(new ProgrammaticSslEngineFactory(trusting(args[3]), null, true));
    }
    session = builder.build();
  }

  /** If the driver tries to read the schema while it has no control connection, it never does again. */
  static void awaitControl() throws InterruptedException {
    var control = ((InternalDriverContext) session.getContext()).getControlConnection();
    for (int i = 0; i < 300 && control.channel().closeFuture().isDone(); i++) {
      Thread.sleep(100);
    }
  }

  static SSLContext trusting(String ca) throws Exception {
    var store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null);
    try (var file = new FileInputStream(ca)) {
      store.setCertificateEntry("dunlin", CertificateFactory.getInstance("X.509").generateCertificate(file));
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }

  static void values(int id) {
    var berth = session.getMetadata().getKeyspace("harbour").orElseThrow().getUserDefinedType("berth").orElseThrow();
    var columns = "id, name, seen, tons, fee, stay, flags, cargo, berths";
    Object[] want = {
      id, "\u00c6r\u00f8", Instant.ofEpochMilli(1773468030250L), BigInteger.TWO.pow(70), new BigDecimal("-12.50"),
      CqlDuration.newInstance(1, 2, 3), Set.of("", "dk"), Map.of("salt", 1.5), List.of(berth.newValue("west", 7), berth.newValue("east", 2)),
    };
    session.execute(bind("INSERT INTO harbour.ships (" + columns + ") VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", want));
    var got = session.execute("SELECT " + columns + " FROM harbour.ships WHERE id = :id", Map.of("id", id)).one();
    for (int i = 0; i < want.length; i++) {
      same(got.getObject(i), want[i]);
    }
  }

  static void fill(int ship) {
    var batch = BatchStatement.builder(BatchType.UNLOGGED);
    for (int n = 0; n < 100; n++) {
      batch.addStatement(bind("INSERT INTO harbour.calls (ship, n, serial) VALUES (?, ?, ?)", ship, n, ship * 100 + n));
    }
    session.execute(batch.build());
  }

  static CompletableFuture<Void> work(int id) {
    var select = bind("SELECT * FROM harbour.tugs WHERE id = ?", id);
    return session.executeAsync(insertTug(id)).thenCompose(done -> session.executeAsync(select)).thenAccept(rows -> {
      var row = rows.one();
      same(row.getString("name"), "tug " + id);
      same(row.getInt("pull"), -id);
    }).toCompletableFuture();
  }

  static BoundStatement insertTug(int id) {
    return bind("INSERT INTO harbour.tugs (id, name, pull) VALUES (?, ?, ?)", id, "tug " + id, -id);
  }

  static BoundStatement bind(String text, Object... values) {
    return prepared.computeIfAbsent(text, session::prepare).bind(values);
  }

  static IntStream range(String text) {
    var numbers = new Scanner(text);
    return IntStream.range(numbers.nextInt(), numbers.nextInt());
  }

  static void same(Object got, Object want) {
    if (!want.equals(got)) {
      throw new IllegalStateException(got + ", want " + want);
    }
  }
}
