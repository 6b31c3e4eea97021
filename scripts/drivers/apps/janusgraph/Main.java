package apps;

import static org.apache.tinkerpop.gremlin.process.traversal.dsl.graph.__.out;

import org.apache.tinkerpop.gremlin.structure.Vertex;
import org.janusgraph.core.JanusGraph;
import org.janusgraph.core.JanusGraphFactory;
import org.janusgraph.core.SchemaViolationException;
import org.janusgraph.core.schema.ConsistencyModifier;

/** Builds a ring of vertices under a unique index with locks, traverses it, and drops the graph. */
public class Main {
  static final int VERTICES = 100;

  public static void main(String[] args) throws Exception {
    // The libraries' threads would keep the process alive.
    Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    JanusGraph graph = JanusGraphFactory.build()
        .set("storage.backend", "cql").set("storage.hostname", args[0])
        .set("storage.cql.local-datacenter", "datacenter1").set("storage.cql.replication-factor", 3)
        // JanusGraph retries a lock or a block of ids whose write takes longer than these.
        .set("storage.lock.wait-time", 1000).set("ids.authority.wait-time", 1000)
        .set("cluster.max-partitions", 2)
        .open();
    define(graph);
    fill(graph);

    var g = graph.traversal();
    System.out.println("vertices " + g.V().count().next() + ", edges " + g.E().count().next());
    System.out.println("ten after port95 is " + g.V().has("name", "port95").repeat(out("route")).times(10).values("name").next());
    try {
      graph.addVertex("name", "port7");
      graph.tx().commit();
    } catch (SchemaViolationException expected) {
      graph.tx().rollback();
      System.out.println("a duplicate is refused");
    }
    g.V().has("name", "port7").drop().iterate();
    graph.tx().commit();
    System.out.println("without port7: vertices " + g.V().count().next() + ", edges " + g.E().count().next());
    graph.tx().rollback();
    JanusGraphFactory.drop(graph);
    System.exit(0);
  }

  static void define(JanusGraph graph) {
    var schema = graph.openManagement();
    var name = schema.makePropertyKey("name").dataType(String.class).make();
    var byName = schema.buildIndex("byName", Vertex.class).addKey(name).unique().buildCompositeIndex();
    schema.setConsistency(byName, ConsistencyModifier.LOCK);
    schema.makeEdgeLabel("route").make();
    schema.commit();
  }

  static void fill(JanusGraph graph) {
    var ports = new Vertex[VERTICES];
    for (int i = 0; i < VERTICES; i++) {
      ports[i] = graph.addVertex("name", "port" + i);
    }
    for (int i = 0; i < VERTICES; i++) {
      ports[i].addEdge("route", ports[(i + 1) % VERTICES]);
    }
    graph.tx().commit();
  }
}
