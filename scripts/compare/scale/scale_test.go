package scale

import (
	"net/http"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/loopback"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

func TestBadOptionsAreRefusedBeforeTheLoad(t *testing.T) {
	for _, c := range []struct{ cases, steps, want string }{
		{"bits", allSteps, "unknown case"},
		{"rows:2GB", allSteps, "no number of events"},
		{"rows:NaN", allSteps, "no number of events"},
		{"bytes:50", allSteps, "smaller than one batch"},
		{"rows", "check", "load comes first"},
		{"rows", "load,load", "load comes first"},
		{"rows", "load,join,join", "only once"},
		{"rows", "load,rest", "unknown step"},
		{"rows", "load,steady", "give -nodes 3"},
		{"bytes:9000TB", "load", "give a smaller size"},
		{"files:1k", "load", "does not read $RUNS_CONFIG"},
	} {
		o := testOptions(t, "/bin/echo")
		o.cases, o.steps = c.cases, c.steps
		if _, _, err := prepare(o); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("-cases %s -steps %s: %v, want %q", c.cases, c.steps, err, c.want)
		}
	}
}

func testOptions(t *testing.T, binary string) *options {
	return &options{binaries: [2]string{report.Candidate: binary}, out: t.TempDir(), host: netip.MustParseAddr(loopback.Host(t)), nodes: 1, budget: 160 << 20}
}

func TestAppendsGoIntoTheNewestWindow(t *testing.T) {
	loads, err := parseCases("windows", "")
	if err != nil {
		t.Fatal(err)
	}
	g := newGenerator(loads[0], time.Now())
	window := func(n int64) int64 { return g.id(n).Time().Unix() / (7 * 24 * 3600) }
	if first, last, appended := window(0), window(g.size-1), window(g.size*101/100); last-first != 7 || appended != last {
		t.Errorf("the load is in the windows %d to %d, and 1 %% more ends in %d", first, last, appended)
	}
}

// TestCheckFindsPlantedFaults changes a real node's rows behind the benchmark's back.
func TestCheckFindsPlantedFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds the binary")
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	binary := filepath.Join(t.TempDir(), "dunlin")
	if out, err := exec.Command("go", "build", "-C", "../../..", "-o", binary, "./cmd/dunlin").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	o := testOptions(t, binary)
	o.cases, o.steps = "grouped:2k", "load"
	loads, err := parseCases(o.cases, "")
	must(err)
	ctx, g := t.Context(), newGenerator(loads[0], time.Now())
	d, err := (&session{options: o}).newSide(ctx, report.Candidate, o.out, g)
	must(err)
	defer func() { d.Kill() }()
	must(d.write(ctx, g.size))

	send := func(method, path, line string) {
		t.Helper()
		_, err := d.request(ctx, method, path, []byte(line))
		must(err)
	}
	expect := func(fault, want string) {
		t.Helper()
		if err := d.check(ctx); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %s, the check says %v, want %q", fault, err, want)
		}
	}
	stream, id := streamPath(g.logs.Stream(0)), g.id(0).String()
	must(d.check(ctx))
	send(http.MethodPost, stream+"/events", `{"id":"`+id+`","type":"other","data":1}`)
	expect("a changed event", "another checksum")
	send(http.MethodDelete, stream+"/events/"+id, "")
	expect("a lost event", "has 99 events, and should have 100")
	must(d.deleteStream(ctx))
	must(d.kill(ctx))
	must(d.check(ctx))
	send(http.MethodPost, stream+"/events", `{"data":1}`)
	expect("an event in a deleted stream", "has 1 events, and should have 0")
	send(http.MethodPost, "/v1/streams/stranger/events", `{"data":1}`)
	expect("an unknown stream", "never written")
}
