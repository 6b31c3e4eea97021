package apps;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.pattern.Patterns;
import org.apache.pekko.persistence.AbstractPersistentActor;
import org.apache.pekko.persistence.CapabilityFlag;
import org.apache.pekko.persistence.SaveSnapshotFailure;
import org.apache.pekko.persistence.SaveSnapshotSuccess;
import org.apache.pekko.persistence.SnapshotOffer;
import org.apache.pekko.persistence.japi.journal.JavaJournalSpec;
import org.apache.pekko.persistence.japi.snapshot.JavaSnapshotStoreSpec;
import org.scalatest.tools.Runner;

/** Recovers an actor from a large snapshot, and runs Pekko's TCK for journals and snapshot stores. */
public class Main {
  static final Duration TIMEOUT = Duration.ofMinutes(2);
  static Config config;

  public static void main(String[] args) throws Exception {
    config = ConfigFactory.parseString("""
        datastax-java-driver.basic {
          contact-points = ["%s:9042"]
          load-balancing-policy.local-datacenter = datacenter1
        }
        datastax-java-driver.profiles.pekko-persistence-cassandra-profile.basic.request.timeout = 20s
        datastax-java-driver.profiles.pekko-persistence-cassandra-snapshot-profile.basic.request {
          timeout = 20s
          consistency = QUORUM
        }
        pekko.loglevel = WARNING
        pekko.test.single-expect-default = 20s
        pekko.persistence {
          journal.plugin = pekko.persistence.cassandra.journal
          snapshot-store.plugin = pekko.persistence.cassandra.snapshot
          cassandra.journal { keyspace-autocreate = on, tables-autocreate = on, replication-factor = 3 }
          cassandra.snapshot { keyspace-autocreate = on, tables-autocreate = on, replication-factor = 3 }
        }
        """.formatted(args[0]));
    recoverLargeSnapshot();
    boolean passed = Runner.run(new String[] {"-oW", "-s", Journal.class.getName(), "-s", Snapshots.class.getName()});
    System.exit(passed ? 0 : 1);
  }

  static void recoverLargeSnapshot() {
    byte[] state = new byte[3 << 20];
    new Random(1).nextBytes(state);
    Object saved = askNewActor(state);
    if (!(saved instanceof SaveSnapshotSuccess)) {
      throw new AssertionError(saved);
    }
    if (!Arrays.equals(state, (byte[]) askNewActor("state"))) {
      throw new AssertionError("the recovered state differs from the snapshot");
    }
    System.out.println("recovered " + state.length + " bytes");
  }

  /** Each actor has a system of its own, so that only the database can carry its state. */
  static Object askNewActor(Object message) {
    ActorSystem system = ActorSystem.create("large", config);
    try {
      ActorRef actor = system.actorOf(Props.create(Holder.class, Holder::new));
      return Patterns.ask(actor, message, TIMEOUT).toCompletableFuture().join();
    } finally {
      system.terminate();
      system.getWhenTerminated().toCompletableFuture().join();
    }
  }

  /** Saves the bytes that it gets as a snapshot. */
  public static class Holder extends AbstractPersistentActor {
    private byte[] state = {};
    private ActorRef waiting;

    @Override
    public String persistenceId() {
      return "holder";
    }

    @Override
    public Receive createReceiveRecover() {
      return receiveBuilder().match(SnapshotOffer.class, offer -> state = (byte[]) offer.snapshot()).build();
    }

    @Override
    public Receive createReceive() {
      return receiveBuilder()
          .match(byte[].class, bytes -> {
            waiting = getSender();
            persist("replaced", event -> saveSnapshot(bytes));
          })
          .match(SaveSnapshotSuccess.class, result -> waiting.tell(result, getSelf()))
          .match(SaveSnapshotFailure.class, result -> waiting.tell(result, getSelf()))
          .matchEquals("state", request -> getSender().tell(state, getSelf()))
          .build();
    }
  }

  public static class Journal extends JavaJournalSpec {
    public Journal() {
      super(Main.config);
    }

    /** The plugin fails such a write in place of rejecting it, before any request is sent. */
    @Override
    public CapabilityFlag supportsRejectingNonSerializableObjects() {
      return CapabilityFlag.off();
    }

    @Override
    public CapabilityFlag supportsMetadata() {
      return CapabilityFlag.on();
    }
  }

  public static class Snapshots extends JavaSnapshotStoreSpec {
    public Snapshots() {
      super(Main.config);
    }

    @Override
    public CapabilityFlag supportsMetadata() {
      return CapabilityFlag.on();
    }
  }
}
