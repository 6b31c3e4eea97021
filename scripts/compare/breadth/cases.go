package breadth

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// benchCase is one feature through one interface. The command stands for the Go client too, where it has the feature.
type benchCase struct {
	feature, via string
	run          action
	want         check
	offline      bool // the client needs no node
	// These two may be nil, and are not measured. With readBack, want gets its output.
	prepare, readBack action
}

const (
	allApps    = `{stream=~"app/.*"}`
	byStream   = `sum by (stream) (count_over_time(` + allApps + ` [1m]))`
	allPushed  = `{job="filled"}`
	rareText   = "lock wait timeout"
	samples    = `,"(\d+)"\]` // in the JSON of Prometheus
	lonelyLine = `(?m)^\s*(\d+)\s*$`
	insert     = "INSERT INTO %s (stream, mark, kind, data) VALUES ('%%[1]s', '%%[2]s', '%%[3]s', '%%[4]s');"
	schema     = `CREATE KEYSPACE b WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
CREATE TABLE b.filled (stream text, mark text, kind text, data text, PRIMARY KEY (stream, mark));
CREATE TABLE b.written (stream text, mark text, kind text, data text, PRIMARY KEY (stream, mark));
CREATE TABLE b.counts (stream text, mark text, n counter, PRIMARY KEY (stream, mark));
CREATE INDEX ON b.filled (kind);`
)

var since, until = hourStart.Format(time.RFC3339), hourEnd.Format(time.RFC3339)

// many are the events of a bulk write, and few those of calls that have one each.
func (s *site) many() []logEvent { return s.events[:len(s.events)/5] }
func (s *site) few() []logEvent  { return s.events[:len(s.events)/100] }

// fill stores what the reading cases need.
func (s *site) fill() action {
	return inOrder(
		s.write(s.events, asLine("")), s.command("event", "load", "-f", "-"),
		s.push("filled", below(s.events, "dev/")),
		s.cql(schema), s.write(s.few(), asStatement(fmt.Sprintf(insert, "b.filled"))), s.command("cql"),
		s.post(s.few(), 1, func(e []logEvent) action {
			return s.request(http.MethodPut, "/v1/kv/filled/"+e[0].mark+"?ttl=24h", "application/json", e[0].data)
		}),
	)
}

// cases has the reads first, since the node seals writes later, during another case. The restore comes
// last, since an erasure would wait for its copy of the events to be dropped.
func (s *site) cases() []benchCase {
	python, node := s.library("Python", s.inPython), s.library("Node", s.inNode)
	return slices.Concat(s.reads(), s.searches(), python.reads, node.reads, s.backups(), s.writes(), python.writes, node.writes,
		s.values("Go", s.inGo), s.values("Python", s.inPython), s.values("Node", s.inNode), s.erasures(), s.restores())
}

func (s *site) reads() []benchCase {
	app, dev := below(s.events, "app/"), below(s.events, "dev/")
	big := below(s.events, "big")
	info := where(s.few(), func(e logEvent) bool { return e.kind == "INFO" })
	return []benchCase{
		{feature: "read a stream", via: "command", run: s.command("event", "read", "big"), want: inSequence(big)},
		{feature: "read a stream as a table", via: "command", run: s.command("event", "read", "big", "-o", "table"), want: inSequence(big)},
		{feature: "read a stream", via: "CQL", run: s.cql("SELECT * FROM dunlin.events WHERE stream = 'big'"), want: inAnyOrder(big)},
		{feature: "read a prefix", via: "command", run: s.command("event", "read", "dev/*"), want: inSequence(dev)},
		{feature: "export", via: "command", run: s.command("event", "export", "app/*"), want: inAnyOrder(app)},
		{feature: "tail", via: "command", run: s.follow(len(app), "event", "tail", "app/*", "--after", "start", "-o", "ndjson"), want: inAnyOrder(app)},
		{feature: "tail as text", via: "command", run: s.follow(len(app), "event", "tail", "app/*", "--after", "start"), want: inAnyOrder(app)},
		{feature: "consume", via: "command", prepare: s.group("command"), run: s.follow(len(app), "group", "consume", "command"), want: inAnyOrder(app)},
		{feature: "list streams", via: "command", run: s.command("stream", "list", "dev/"), want: devStreams(dev)},
		{feature: "list streams with sizes", via: "command", run: s.command("stream", "list", "dev/", "-l"), want: devStreams(dev)},
		{feature: "list keys", via: "command", run: s.command("kv", "list", "filled"), want: inAnyOrder(s.few())},
		{feature: "scan a table", via: "CQL", run: s.cql("SELECT data FROM b.filled"), want: inAnyOrder(s.few())},
		{feature: "read by an index", via: "CQL", run: s.cql("SELECT data FROM b.filled WHERE kind = 'INFO'"), want: inAnyOrder(info)},
		{feature: "count a stream", via: "CQL", run: s.cql("SELECT count(*) FROM dunlin.events WHERE stream = 'big'"), want: total(lonelyLine, big)},
	}
}

func (s *site) searches() []benchCase {
	app, dev := below(s.events, "app/"), below(s.events, "dev/")
	count := func(selection string) action {
		return s.loki("query_range", "query", "sum(count_over_time("+selection+" [1m]))", "step", "60")
	}
	return []benchCase{
		{feature: "query all", via: "command", run: s.query(allApps), want: inSequence(app)},
		{feature: "query all as a table", via: "command", run: s.query(allApps, "-o", "table"), want: inSequence(app)},
		{feature: "query a rare text", via: "command", run: s.query(allApps + ` |= "` + rareText + `"`), want: inSequence(containing(app, rareText))},
		{feature: "query pushed lines", via: "command", run: s.query(allPushed), want: inSequence(dev)},
		{feature: "query pushed lines as a table", via: "command", run: s.query(allPushed, "-o", "table"), want: inSequence(dev)},
		{feature: "count by stream", via: "command", run: s.command("query", byStream, "--since", since, "--until", until, "--step", "1m", "-o", "ndjson"), want: total(`"value":(\d+)`, app)},
		{feature: "histogram", via: "Loki", run: count(allApps), want: total(samples, app)},
		{feature: "histogram of a word", via: "Loki", run: count(allApps + ` |= "message"`), want: total(samples, containing(app, "message"))},
		{feature: "histogram of a field", via: "Loki", run: count(allApps + ` | json | method="GET"`), want: total(samples, containing(app, `"method":"GET"`))},
		{feature: "histogram of pushed lines", via: "Loki", run: count(allPushed), want: total(samples, dev)},
		{feature: "label values", via: "Loki", run: s.loki("label/pod/values", "query", allPushed), want: devStreams(dev)},
		{feature: "series", via: "Loki", run: s.loki("series", "match[]", allPushed), want: devStreams(dev)},
		{feature: "volumes", via: "Loki", run: s.loki("index/volume", "query", allPushed, "targetLabels", "pod", "limit", "5000"), want: devStreams(dev)},
	}
}

// library has the cases of client.py or client.mjs.
func (s *site) library(via string, run func(...string) action) (all struct{ reads, writes []benchCase }) {
	app := below(s.events, "app/")
	count := strconv.Itoa(len(app))
	all.reads = []benchCase{
		{feature: "read a stream", via: via, run: run("read", "big"), want: inSequence(below(s.events, "big"))},
		{feature: "query all", via: via, run: run("query", allApps, since, until), want: inSequence(app)},
		{feature: "tail", via: via, run: run("tail", "app/", count), want: inAnyOrder(app)},
		{feature: "consume", via: via, prepare: s.group(via), run: run("consume", via, count), want: inAnyOrder(app)},
	}
	appends := func(feature string, events []logEvent) benchCase {
		stream := "written/" + via + "/" + feature
		return benchCase{feature: feature, via: via, prepare: s.write(events, dataOf), run: run(feature, stream), readBack: s.export(stream), want: inAnyOrder(events)}
	}
	all.writes = []benchCase{appends("append", s.few()), appends("append-if", s.few()), appends("append-many", s.many()), appends("produce", s.many())}
	return all
}

// values has a client's cases of keys and values. A client prints only the values whose expiry it has read.
func (s *site) values(via string, run func(...string) action) []benchCase {
	many, few := s.many(), s.few()
	return []benchCase{
		{feature: "get with expiry", via: via, prepare: s.write(few, markOf), run: run("get", "filled"), want: inSequence(few)},
		{feature: "get many with expiry", via: via, prepare: inOrder(s.storeValues, s.write(many, markOf)), run: run("get-many", "stored"), want: inSequence(many)},
		{feature: "list many keys", via: via, prepare: s.storeValues, run: run("list-keys", "stored"), want: inAnyOrder(many)},
		{feature: "put many", via: via, prepare: s.write(many, dataOf), run: run("put-many", via), readBack: s.command("kv", "list", via), want: inAnyOrder(many)},
	}
}

// storeValues fills the bucket "stored" once. The work after another write would count in the reads.
func (s *site) storeValues(ctx context.Context) (outcome, error) {
	if s.hasValues {
		return outcome{}, nil
	}
	got, err := inOrder(s.write(s.many(), dataOf), s.inGo("put-many", "stored"))(ctx)
	s.hasValues = err == nil
	return got, err
}

func (s *site) backups() []benchCase {
	app := below(s.events, "app/")
	first, second := filepath.Join(s.dir, "backup"), filepath.Join(s.dir, "archive")
	archive := s.command("backup", "create", second)
	export := func(location string) action { return s.command("backup", "export", location, "--prefix", "app/") }
	return []benchCase{
		{feature: "back up", via: "command", run: s.command("backup", "create", first), readBack: export(first), want: inAnyOrder(app)},
		{feature: "export a backup", via: "command", offline: true, prepare: archive, run: export(second), want: inAnyOrder(app)},
		{feature: "query a backup", via: "command", offline: true, prepare: archive, run: s.query(allApps, "--archive", second), want: inSequence(app)},
	}
}

func (s *site) restores() []benchCase {
	location := filepath.Join(s.dir, "restored")
	return []benchCase{{
		feature: "restore", via: "command", prepare: s.command("backup", "create", location),
		run:      s.command("restore", location, "--table", "dunlin.events", "--as", "b.restored", "--yes"),
		readBack: s.cql("SELECT data FROM b.restored WHERE stream = 'big'"), want: inAnyOrder(below(s.events, "big")),
	}}
}

func (s *site) writes() []benchCase {
	many, few := s.many(), s.few()
	ingest := s.post(many, 1000, func(e []logEvent) action {
		return s.request(http.MethodPost, "/v1/ingest?stream=written/ingest", "application/x-ndjson", join(e, "\n", dataOf))
	})
	otlp := s.post(many, 1000, func(e []logEvent) action {
		return s.request(http.MethodPost, "/otlp/v1/logs", "application/json",
			`{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"otlp"}}]},"scopeLogs":[{"logRecords":[`+join(e, ",", asLogRecord)+`]}]}]}`)
	})
	statements := func(feature, format, readBack string) benchCase {
		return benchCase{feature: feature, via: "CQL", prepare: s.write(few, asStatement(format)), run: s.command("cql"), readBack: s.cql(readBack), want: inAnyOrder(few)}
	}
	return []benchCase{
		{feature: "load", via: "command", prepare: s.write(many, asLine("written/load/")), run: s.command("event", "load", "-f", "-"), readBack: s.export("written/load/*"), want: inAnyOrder(many)},
		{
			feature: "append a log file", via: "command", prepare: s.write(many, dataOf), run: s.command("event", "append", "written/lines", s.input(), "--format", "lines"),
			readBack: s.export("written/lines"), want: inSequence(many),
		},
		{feature: "ingest", via: "HTTP", run: ingest, readBack: s.export("written/ingest"), want: inAnyOrder(many)},
		{feature: "push", via: "Loki", run: s.push("written", many), readBack: s.query(`{job="written"}`), want: inSequence(many)},
		{feature: "push", via: "OTLP", run: otlp, readBack: s.query(`{service_name="otlp"}`), want: inSequence(many)},
		statements("insert", fmt.Sprintf(insert, "b.written"), "SELECT data FROM b.written"),
		statements("count up", "UPDATE b.counts SET n = n + 1 WHERE stream = '%[1]s' AND mark = '%[2]s';", "SELECT mark FROM b.counts WHERE n = 1 ALLOW FILTERING"),
	}
}

func (s *site) erasures() []benchCase {
	app := below(s.events, "app/")
	erased := containing(app, rareText)
	left := where(app, func(e logEvent) bool { return !strings.Contains(e.data, rareText) })
	return []benchCase{
		{
			feature: "erase events", via: "command", prepare: s.seal,
			run:      s.command("event", "erase", allApps+` |= "`+rareText+`"`, "--max-matches", strconv.Itoa(len(erased)), "--yes"),
			readBack: s.export("app/*"), want: inAnyOrder(left),
		},
		{
			feature: "erase a prefix", via: "command", run: s.command("stream", "erase", "--prefix", "dev/", "--yes"),
			readBack: s.query(`{stream=~"dev/.*|big"}`), want: inSequence(below(s.events, "big")),
		},
	}
}

func (s *site) cql(statements string) action { return s.command("cql", "-e", statements) }
func (s *site) export(streams string) action { return s.command("event", "export", streams) }

func (s *site) group(name string) action {
	return s.command("group", "create", name, "app/*", "--from", "start")
}

func (s *site) query(logql string, more ...string) action {
	return s.command(append([]string{"query", logql, "--since", since, "--until", until, "--limit", "0", "--order", "asc"}, more...)...)
}

// loki asks a route of Loki's API about the hour. The parameters are names and values in turn.
func (s *site) loki(route string, parameters ...string) action {
	form := url.Values{"start": {since}, "end": {until}}
	for pair := range slices.Chunk(parameters, 2) {
		form.Set(pair[0], pair[1])
	}
	return s.request(http.MethodGet, "/loki/api/v1/"+route+"?"+form.Encode(), "", "")
}

func (s *site) push(job string, events []logEvent) action {
	return s.post(events, 1000, func(e []logEvent) action {
		return s.request(http.MethodPost, "/loki/api/v1/push", "application/json", `{"streams":[`+join(e, ",", asPush(job))+`]}`)
	})
}

// post sends events, so many in each request.
func (s *site) post(events []logEvent, size int, request func([]logEvent) action) action {
	return func(ctx context.Context) (outcome, error) {
		for some := range slices.Chunk(events, size) {
			if _, err := request(some)(ctx); err != nil {
				return outcome{}, err
			}
		}
		return outcome{}, nil
	}
}
