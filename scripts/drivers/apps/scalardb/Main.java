package apps;

import com.scalar.db.api.DistributedTransaction;
import com.scalar.db.api.DistributedTransactionManager;
import com.scalar.db.api.Get;
import com.scalar.db.api.Insert;
import com.scalar.db.api.TableMetadata;
import com.scalar.db.api.TransactionState;
import com.scalar.db.api.Update;
import com.scalar.db.exception.transaction.CrudConflictException;
import com.scalar.db.exception.transaction.TransactionException;
import com.scalar.db.exception.transaction.UnknownTransactionStatusException;
import com.scalar.db.io.DataType;
import com.scalar.db.io.Key;
import com.scalar.db.service.TransactionFactory;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Map;
import java.util.Properties;
import java.util.Queue;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/** Transfers money between few accounts from several threads. It takes steps, as in ../../README.md. */
public class Main {
  static final int ACCOUNTS = 12;
  static final int OPENING_BALANCE = 1000;
  static final int THREADS = 4;

  record Transfer(String id, int from, int to, int amount) { }

  static final Queue<Transfer> COMMITTED = new ConcurrentLinkedQueue<>();
  static final Queue<Transfer> UNKNOWN = new ConcurrentLinkedQueue<>();
  static DistributedTransactionManager manager;

  public static void main(String[] args) {
    for (var lines = new Scanner(System.in); lines.hasNextLine();) {
      try {
        System.out.println("ok " + step(lines.next(), lines.nextLine().strip()));
      } catch (Exception error) {
        error.printStackTrace();
        System.out.println("error " + error.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  static Object step(String name, String rest) throws Exception {
    switch (name) {
      case "open" -> open(rest);
      case "transfer" -> transferUntil(COMMITTED.size() + Integer.parseInt(rest));
      case "audit" -> {
        return audit();
      }
      default -> throw new IllegalArgumentException("no such step: " + name);
    }
    return "";
  }

  static void open(String host) throws Exception {
    var properties = new Properties();
    properties.putAll(Map.of("scalar.db.storage", "cassandra", "scalar.db.contact_points", host));
    var factory = TransactionFactory.create(properties);
    var replicated = Map.of("replication-factor", "3");
    try (var admin = factory.getTransactionAdmin()) {
      admin.createCoordinatorTables(replicated);
      admin.createNamespace("bank", replicated);
      admin.createTable("bank", "accounts", TableMetadata.newBuilder()
          .addColumn("id", DataType.INT).addColumn("balance", DataType.INT).addPartitionKey("id").build());
    }
    manager = factory.getTransactionManager();
    var transaction = manager.begin();
    for (int id = 0; id < ACCOUNTS; id++) {
      transaction.insert(Insert.newBuilder().namespace("bank").table("accounts")
          .partitionKey(Key.ofInt("id", id)).intValue("balance", OPENING_BALANCE).build());
    }
    transaction.commit();
  }

  static void transferUntil(int commits) throws Exception {
    var aborted = new AtomicInteger();
    Callable<Void> worker = () -> {
      while (COMMITTED.size() < commits) {
        if (!transfer()) {
          aborted.incrementAndGet();
          Thread.sleep(ThreadLocalRandom.current().nextInt(50));
        }
      }
      return null;
    };
    var pool = Executors.newFixedThreadPool(THREADS);
    try {
      for (var result : pool.invokeAll(Collections.nCopies(THREADS, worker))) {
        result.get();
      }
    } finally {
      pool.shutdown();
    }
    System.err.printf("%d committed and %d unknown so far; %d aborted in this step%n", COMMITTED.size(), UNKNOWN.size(), aborted.get());
  }

  /** Returns false if the transfer is known to have aborted. */
  static boolean transfer() throws TransactionException {
    var random = ThreadLocalRandom.current();
    var transaction = manager.begin();
    int from = random.nextInt(ACCOUNTS);
    int to = (from + random.nextInt(1, ACCOUNTS)) % ACCOUNTS;
    var transfer = new Transfer(transaction.getId(), from, to, random.nextInt(1, 100));
    try {
      add(transaction, from, -transfer.amount());
      add(transaction, to, transfer.amount());
      transaction.commit();
      COMMITTED.add(transfer);
    } catch (UnknownTransactionStatusException error) {
      UNKNOWN.add(transfer);
    } catch (TransactionException error) {
      transaction.rollback();
      return false;
    }
    return true;
  }

  static int balance(DistributedTransaction transaction, int id) throws TransactionException {
    var get = Get.newBuilder().namespace("bank").table("accounts").partitionKey(Key.ofInt("id", id)).build();
    return transaction.get(get).orElseThrow().getInt("balance");
  }

  static void add(DistributedTransaction transaction, int id, int amount) throws TransactionException {
    transaction.update(Update.newBuilder().namespace("bank").table("accounts")
        .partitionKey(Key.ofInt("id", id)).intValue("balance", balance(transaction, id) + amount).build());
  }

  /** Returns the sum. It also checks each balance, because a transfer that is lost whole keeps the sum. */
  static int audit() throws Exception {
    var transfers = new ArrayList<>(COMMITTED);
    for (var transfer : UNKNOWN) {
      if (manager.rollback(transfer.id()) == TransactionState.COMMITTED) {
        transfers.add(transfer);
      }
    }
    int[] expected = new int[ACCOUNTS];
    Arrays.fill(expected, OPENING_BALANCE);
    for (var transfer : transfers) {
      expected[transfer.from()] -= transfer.amount();
      expected[transfer.to()] += transfer.amount();
    }
    int[] found = balances();
    if (!Arrays.equals(found, expected)) {
      throw new IllegalStateException("the balances are " + Arrays.toString(found) + ", want " + Arrays.toString(expected));
    }
    return Arrays.stream(found).sum();
  }

  /** Retries while ScalarDB recovers the records of interrupted transactions, which expire after 15 s. */
  static int[] balances() throws Exception {
    var deadline = Instant.now().plusSeconds(60);
    while (true) {
      var transaction = manager.begin();
      try {
        int[] balances = new int[ACCOUNTS];
        for (int id = 0; id < ACCOUNTS; id++) {
          balances[id] = balance(transaction, id);
        }
        transaction.commit();
        return balances;
      } catch (CrudConflictException error) {
        transaction.rollback();
        if (Instant.now().isAfter(deadline)) {
          throw error;
        }
        Thread.sleep(200);
      }
    }
  }
}
