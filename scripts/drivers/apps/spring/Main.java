package apps;

import static org.springframework.data.cassandra.core.query.Criteria.where;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.data.annotation.Id;
import org.springframework.data.annotation.Version;
import org.springframework.data.cassandra.config.AbstractCassandraConfiguration;
import org.springframework.data.cassandra.config.SchemaAction;
import org.springframework.data.cassandra.core.CassandraOperations;
import org.springframework.data.cassandra.core.cql.keyspace.CreateKeyspaceSpecification;
import org.springframework.data.cassandra.core.mapping.CassandraType;
import org.springframework.data.cassandra.core.mapping.Indexed;
import org.springframework.data.cassandra.core.mapping.SaiIndexed;
import org.springframework.data.cassandra.core.mapping.Table;
import org.springframework.data.cassandra.core.query.Query;
import org.springframework.data.cassandra.core.query.Update;
import org.springframework.data.cassandra.repository.CassandraRepository;
import org.springframework.data.cassandra.repository.config.EnableCassandraRepositories;

/** A Spring Data repository with optimistic locking, indexes and a counter. Spring creates its schema. */
public class Main {
  static String host;

  @Table
  public record Ship(@Id int id, @Version Long version, @Indexed String port, @SaiIndexed int tons, @Indexed Set<String> flags) {
    Ship with(String newPort, int newTons) {
      return new Ship(id, version, newPort, newTons, flags);
    }
  }

  @Table
  public record Visits(@Id String port, @CassandraType(type = CassandraType.Name.COUNTER) long total) { }

  public interface Ships extends CassandraRepository<Ship, Integer> {
    List<Ship> findByPort(String port);

    List<Ship> findByTonsGreaterThan(int tons);

    List<Ship> findByFlagsContaining(String flag);
  }

  @Configuration
  @EnableCassandraRepositories(considerNestedRepositories = true)
  public static class Settings extends AbstractCassandraConfiguration {
    @Override
    protected String getContactPoints() {
      return host;
    }

    @Override
    protected String getKeyspaceName() {
      return "spring";
    }

    @Override
    protected List<CreateKeyspaceSpecification> getKeyspaceCreations() {
      return List.of(CreateKeyspaceSpecification.createKeyspace("spring").ifNotExists().withSimpleReplication(3));
    }

    @Override
    public SchemaAction getSchemaAction() {
      return SchemaAction.CREATE_IF_NOT_EXISTS;
    }
  }

  public static void main(String[] args) {
    host = args[0];
    System.setProperty("datastax-java-driver.basic.request.consistency", "LOCAL_QUORUM");
    System.setProperty("datastax-java-driver.basic.request.timeout", "20s");
    try (var context = new AnnotationConfigApplicationContext(Settings.class)) {
      versions(context.getBean(Ships.class), context.getBean(CassandraOperations.class));
      indexes(context.getBean(Ships.class));
      counter(context.getBean(CassandraOperations.class));
    }
    System.out.println("versions, indexes and the counter are right");
  }

  static void versions(Ships ships, CassandraOperations template) {
    Ship first = ships.save(new Ship(0, null, "Kiel", 0, Set.of()));
    conflicts(() -> ships.save(new Ship(0, null, "Oslo", 0, Set.of())));
    ships.save(first.with("Riga", 0));
    conflicts(() -> ships.save(first.with("Oslo", 0)));
    conflicts(() -> template.delete(first)); // a repository deletes by id alone
    same(ships.findById(0).orElseThrow().port(), "Riga");

    IntStream.range(0, 20).parallel().forEach(i -> addTon(ships));
    Ship last = ships.findById(0).orElseThrow();
    same(last.tons(), 20);
    same(last.version(), first.version() + 21);
    template.delete(last);
    same(ships.existsById(0), false);
  }

  static void addTon(Ships ships) {
    while (true) {
      Ship ship = ships.findById(0).orElseThrow();
      try {
        ships.save(ship.with(ship.port(), ship.tons() + 1));
        return;
      } catch (OptimisticLockingFailureException expected) {
        // Another thread was first: read its version.
      }
    }
  }

  static void indexes(Ships ships) {
    for (int id = 1; id <= 9; id++) {
      ships.save(new Ship(id, null, "port" + id % 3, 100 * id, Set.of("all", "flag" + id % 4)));
    }
    same(ids(ships.findByPort("port1")), List.of(1, 4, 7));
    same(ids(ships.findByTonsGreaterThan(700)), List.of(8, 9));
    same(ids(ships.findByFlagsContaining("flag2")), List.of(2, 6));

    ships.save(ships.findById(4).orElseThrow().with("port2", 1000));
    ships.delete(ships.findById(8).orElseThrow());
    same(ids(ships.findByPort("port1")), List.of(1, 7));
    same(ids(ships.findByPort("port2")), List.of(2, 4, 5));
    same(ids(ships.findByTonsGreaterThan(700)), List.of(4, 9));
  }

  static void counter(CassandraOperations template) {
    var kiel = Query.query(where("port").is("Kiel"));
    IntStream.range(0, 50).parallel().forEach(i -> template.update(kiel, Update.empty().increment("total", 2), Visits.class));
    template.update(kiel, Update.empty().decrement("total"), Visits.class);
    same(template.selectOne(kiel, Visits.class), new Visits("Kiel", 99));
  }

  static List<Integer> ids(List<Ship> ships) {
    return ships.stream().map(Ship::id).sorted().toList();
  }

  static void conflicts(Runnable write) {
    try {
      write.run();
    } catch (OptimisticLockingFailureException expected) {
      return;
    }
    throw new AssertionError("a write with a stale version succeeded");
  }

  static void same(Object got, Object want) {
    if (!Objects.equals(got, want)) {
      throw new AssertionError("got " + got + ", want " + want);
    }
  }
}
