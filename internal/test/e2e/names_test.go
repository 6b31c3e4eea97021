//go:build linux

package e2e

import (
	"slices"
	"testing"
)

const namesScript = `
CREATE KEYSPACE "Shop" WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
CREATE KEYSPACE depot WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
CREATE TABLE "Shop"."Orders" (id int PRIMARY KEY, note text);
CREATE TABLE shop.orders (id int PRIMARY KEY, note text);
CREATE TABLE depot.StockItems (id int PRIMARY KEY, note text);
CREATE TABLE depot.readings (id int, at timestamp, PRIMARY KEY (id, at)) WITH windows = {'width': '1h'};
INSERT INTO "Shop"."Orders" (id, note) VALUES (1, 'capitals');
INSERT INTO shop.orders (id, note) VALUES (1, 'lower case');
INSERT INTO depot.StockItems (id, note) VALUES (1, 'stock');`

// TestNamesAndPeriodsInCommands: each command reads a table's name as CQL does, unless a table has
// exactly that name, and none takes months for minutes.
func TestNamesAndPeriodsInCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs many commands")
	}
	parallel(t)
	n := newCluster(t, 1, "--replication-factor", "1")[0]
	n.start()
	n.awaitReady()
	await(t, readyDeadline, "the feature level", func() bool {
		s, _ := statusOf(n)
		return s.FeatureLevel > 0 && s.FeatureLevel == s.SupportedFeatureLevel
	})
	o, backups := operator{n}, t.TempDir()
	admin := func(code int, want string, args ...string) {
		t.Helper()
		o.expect(code, want, slices.Concat(args, []string{"--data-dir", n.dir})...)
	}
	o.cql(0, namesScript, "")

	admin(0, "3 tables", "backup", "create", backups, "--table", `"Shop"."Orders",Depot.StockItems`, "--table", "SHOP.ORDERS")
	for name, want := range map[string]string{`"Shop"."Orders"`: "capitals", "Shop.Orders": "capitals", "SHOP.orders": "lower case", "depot.StockItems": "stock"} {
		o.expect(0, want, "backup", "export", backups, "--table", name)
	}
	admin(0, "Depot.StockThen means depot.stockthen", "restore", backups, "--table", "Depot.StockItems", "--as", "Depot.StockThen")
	admin(0, "", "restore", backups, "--table", `"Shop"."Orders"`, "--as", `"Shop"."Then"`)
	o.cql(0, "SELECT * FROM Depot.StockThen", "stock")
	o.cql(0, `SELECT * FROM "Shop"."Then"`, "capitals")

	o.expect(0, "stock", "cql", "--host", n.host, "-k", "Depot", "-e", "SELECT * FROM stockitems")
	o.expect(0, "capitals", "cql", "--host", n.host, "-k", "Shop", "-e", `SELECT * FROM "Orders"`)
	o.expect(0, "capitals", "cql", "--host", n.host, "-k", `"Shop"`, "-e", `SELECT * FROM "Orders"`)
	o.table(0, "Shop.Orders: changed", "set", `"Shop"."Orders"`, "--sloppy")
	o.table(0, "depot.stockitems: changed", "set", "Depot.StockItems", "--sloppy")
	admin(0, "", "repair", "now", "--table", "Depot.StockItems")
	admin(0, "advised", "advise", "Depot.StockItems", "--survive", "0")
	admin(0, "", "user", "add", "ada", "--read", "table:Depot.StockItems", "--write", `keyspace:"Shop"`)
	admin(0, "table:depot.stockitems", "user", "revoke", "ada", "--write", "keyspace:Shop")
	admin(1, "catalog", "doctor", "--safe-to-stop", "self", "--ignore-keyspace", "Depot")

	admin(0, "", "keyspace", "replication", "Depot", "2", "--dry-run")
	admin(2, "placeholder $ZONE", "node", "zone", "0", "$ZONE")

	// The table in lower case is no copy of the one that has exactly this name.
	o.cql(0, "DROP TABLE shop.orders", "")
	o.table(1, "nothing is kept under the name Shop.Orders", "forget", "Shop.Orders", "--yes")
	o.table(0, "depot.back is online", "undrop", "SHOP.Orders", "--as", "Depot.Back")
	o.cql(0, `DROP TABLE "Shop"."Orders"`, "")
	o.table(0, "Shop.Back is online", "undrop", "Shop.Orders", "--as", `"Shop"."Back"`)

	o.table(2, "write 6min for minutes, or 180d for months", "set", "dunlin.events", "--retention", "6m")
	o.table(2, "545d", "set", "depot.readings", "--retention", "1y6m")
	o.table(0, "changed", "set", "Depot.Readings", "--retention", "90m")
}
