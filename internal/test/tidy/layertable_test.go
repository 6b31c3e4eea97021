package tidy

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables of subjects and layers in docs/ARCHITECTURE.md")

// layers lists the packages from the bottom up, each with its purpose unless its name says that.
// A package imports only packages of lower layers, and its own children. A child that is not
// listed belongs to its parent, and only that family imports it.
var layers = [][]string{
	0: {
		"internal/input/charset",
		"internal/format/jsontext: the fields of JSON text",
		"internal/format/columns: sealed events by columns",
		"internal/format/words: the words that a match must have",
		"internal/format/backfill: old events that lack synopses",
		"internal/format/varint: reads numbers and byte strings",
		"internal/query/seen: repeats in a followed query",
		"internal/query/logql/quantile",
		"internal/input/literal: refuses placeholders in names",
		"internal/backup/coverage: which backups supply which times",
		"internal/input/cqlname: table names in commands",
		"internal/diagnose/diskfault: marks on errors and log lines",
		"internal/diagnose/oldtext: refusals without a reason code",
		"internal/conc: sleeping, signals, back-off and rates",
		"internal/measure/filespace: the disk space of a file",
	},
	1: {
		"internal/format/synopsis: trigram filters and columns of packs",
		"token",
		"types: CQL types",
		"hlc: the clock",
		"bounds: limiters",
		"catalog/invite: join tokens",
		"internal/panics: recovery",
		"internal/nodehttp: one request to a node",
		"internal/conc/workers: a pool of goroutines",
		"internal/conc/elastic: long work gives way to requests",
		"internal/conc/watchdog: guards inline reads",
		"internal/input/textfile",
		"internal/input/loosejson",
		"internal/input/httpbody: requests that a route would read in part",
		"internal/input/timeparse",
		"internal/input/units",
		"internal/replication/bulk: large rows",
		"internal/consumers/batching: the sizes of a worker's batches",
		"internal/consumers/groupsync: the messages of a group's workers",
		"internal/replication/shard: the parts of a counter",
		"internal/backup/objstore: directories and S3",
		"internal/query/running: lists and cancels queries",
		"internal/measure/traffic: the console's counters",
		"internal/measure/metric: makes and registers metrics",
		"internal/measure/machine: the limits of the machine or cgroup",
		"internal/measure/eventgen: realistic events",
		"internal/measure/latency",
		"internal/measure/schedwait: waits for a processor",
		"internal/query/logql/syntax",
		"internal/query/logql/logfmt",
		"internal/query/logql/pattern",
		"internal/query/labelset: Loki's labels as streams",
	},
	2: {
		"event",
		"record: keys, rows and merging",
		"ring: placement",
		"paxos: for the catalog",
		"access: users and permissions",
		"certs",
		"internal/diagnose/rejects: what shippers will not send again",
		"internal/query/tenancy: what the tenant header hides",
		"internal/measure/usage: usage and rate limits by user",
		"internal/replication/tally: sums of applied writes",
		"storage/internal/logfile: reads and keeps write-ahead logs",
		"internal/query/logql: the query language",
	},
	3: {
		"schema",
		"wire: internode messages",
		"internal/nodehttp/apitypes: JSON types of nodes and the client",
		"login: authentication and audit",
		"cql/wire: the native protocol",
		"storage/internal/runs: sealed runs",
		"storage/internal/stopmark: the mark of a clean stop",
		"storage/internal/rebuild: stores without a manifest",
		"internal/replication/quorate: where some members are a quorum",
		"internal/backup/segment: the rows that a backup lacks",
		"internal/measure/sampling: the timing of writes",
		"internal/query/logql/causes: why a result is empty",
	},
	4: {
		"storage",
		"client",
		"sieve: scan filters",
		"replica/names: the index of streams",
		"membership: gossip",
		"transport",
		"coordinator/quorum",
		"catalog/document",
		"internal/replication/cas: Paxos for partitions",
		"internal/replication/members: asks all members",
		"internal/query/round: one step of a query",
		"internal/query/namefilter: the streams that a listing needs",
		"httpapi/tail/cursor",
		"internal/backup/rowchunk: rows in backups",
		"internal/backup/expiry: streams that an archive has for less than its period",
		"internal/measure/tablemetrics",
		"internal/console/loginstatus",
		"internal/diagnose/schemadiff: old and new settings of tables",
	},
	5: {
		"catalog",
		"replica",
		"coordinator",
		"hinted",
		"batchlog",
		"antientropy",
		"scrub",
		"rebalance",
		"survey: cluster-wide queries",
		"internal/consumers/group: the state of a consumer group",
		"internal/backup: the files of backups",
		"internal/diagnose/diskwatch: pending disk operations",
		"internal/diagnose/nospace: a disk without a free byte",
		"internal/diagnose/staleness: bounds and advice",
	},
	6: {
		"rows: events and values as rows",
		"internal/query: searches and counts",
		"cql/parse",
		"cql/driver",
		"node/internal/reopen: moves retention cutoffs back",
		"internal/diagnose/copyguard: detects copied directories",
		"internal/diagnose/doctor",
		"internal/backup/protocol",
	},
	7: {
		"internal/backup/create",
		"internal/backup/archive: searches backups",
		"internal/consumers/groupstore: groups as rows",
		"survey/erasures: finishes erasures without their clients",
		"node/internal/expiry: retention by stream prefix",
		"internal/backup/remote: the commands' connection to a cluster",
		"internal/backup/restore",
		"internal/query/loki: the parameters and encodings of Loki's API",
		"internal/backup/source: a node's side of a backup",
		"internal/backup/target: a node's side of a restore",
		"internal/measure/headroom: stops a load below a size limit",
	},
	8: {
		"httpapi",
		"cql",
		"admin",
		"node/internal/sizelimit: retention by size",
		"node/internal/clockplan: what a confirmed time deletes",
		"internal/console",
		"internal/backup/export",
		"internal/backup/datadir: reads stopped nodes",
		"internal/diagnose/stalecheck",
	},
	9:  {"node: wiring", "bench", "internal/measure/soak: a load that checks its writes"},
	10: {"config"},
	11: {"cmd/dunlin"},
}

// testLayer is the layer of internal/test. It is the highest, so the product cannot import it.
var testLayer = len(layers)

var layerOf = func() map[string]int {
	of := map[string]int{"internal/test": testLayer}
	for layer, packages := range layers {
		for _, entry := range packages {
			name, _, _ := strings.Cut(entry, ": ")
			of[name] = layer
		}
	}
	return of
}()

const (
	architecturePage = "../../../docs/ARCHITECTURE.md"
	layerTableHead   = "| layer | packages |\n|---|---|\n"
)

// TestTheArchitecturePageShowsTheLayers of the packages at the root. With all packages, the page would
// be too long for one read.
func TestTheArchitecturePageShowsTheLayers(t *testing.T) {
	table := layerTableHead
	for layer, packages := range layers {
		var cells []string
		for _, entry := range packages {
			name, purpose, _ := strings.Cut(entry, ": ")
			if !strings.Contains(name, "/") {
				cells = append(cells, strings.TrimSpace("`"+name+"` "+purpose))
			}
		}
		if len(cells) == 0 {
			continue
		}
		table += fmt.Sprintf("| %d | %s |\n", layer, strings.Join(cells, " · "))
	}
	expectTable(t, layerTableHead, table)
}

// expectTable checks, or with -update rewrites, the table of the architecture page that has a head.
func expectTable(t *testing.T, head, table string) {
	t.Helper()
	page := readText(t, architecturePage)
	if strings.Contains(page, table+"\n") {
		return
	}
	if !*update {
		t.Fatal("a table in docs/ARCHITECTURE.md is stale: go test ./internal/test/tidy -run ArchitecturePage -update")
	}
	stale := regexp.MustCompile(regexp.QuoteMeta(head) + `(\|.*\n)*`)
	if err := os.WriteFile(architecturePage, []byte(stale.ReplaceAllLiteralString(page, table)), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestLayersListOnlyPackagesThatExist(t *testing.T) {
	for name := range layerOf {
		if _, err := os.Stat("../../../" + name); err != nil {
			t.Errorf("the table of layers lists %s: %v", name, err)
		}
	}
}

// maxSubjects keeps internal/ readable at a glance. A new package joins the folder of its subject.
const maxSubjects = 13

func TestInternalHasFewFolders(t *testing.T) {
	subjects, err := os.ReadDir("../..")
	if err != nil || len(subjects) > maxSubjects {
		t.Errorf("internal/ has %d folders, and may have %d: %v", len(subjects), maxSubjects, err)
	}
}
