import org.apache.spark.sql.SparkSession;

/** Makes, writes and reads a table with Spark's connector, through the node that it is given. */
public class Calls {
  public static void main(String[] args) {
    try (var spark = SparkSession.builder().master("local[2]")
        .config("spark.log.level", "WARN").config("spark.ui.enabled", false).config("spark.driver.host", "127.0.0.1")
        .config("spark.sql.extensions", "com.datastax.spark.connector.CassandraSparkExtensions")
        .config("spark.sql.catalog.dunlin", "com.datastax.spark.connector.datasource.CassandraCatalog")
        .config("spark.cassandra.connection.host", args[0]).config("spark.cassandra.input.consistency.level", "LOCAL_QUORUM")
        .getOrCreate()) {
      spark.sql("CREATE DATABASE dunlin.harbour WITH DBPROPERTIES (class = 'NetworkTopologyStrategy', datacenter1 = '3')");
      spark.sql("CREATE TABLE dunlin.harbour.calls (ship BIGINT, n BIGINT, serial BIGINT) USING cassandra"
          + " PARTITIONED BY (ship) TBLPROPERTIES (clustering_key = 'n.asc')");
      spark.sql("INSERT INTO dunlin.harbour.calls SELECT id DIV 100 AS ship, id % 100 AS n, id AS serial FROM range(100000)");
      var calls = spark.table("dunlin.harbour.calls");
      System.out.println("count " + calls.count());
      System.out.println("sum " + calls.selectExpr("sum(serial)").first());
      System.out.println("slices " + calls.where("n >= 98").selectExpr("count(serial)").first());
      System.out.println("point " + calls.where("ship = 7 AND n = 3").first());
    }
  }
}
