//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

const year = 365 * 24 * time.Hour

// skewedCluster is nodes whose machines have clocks of their own.
type skewedCluster struct {
	operator
	nodes []*node
}

// skewedBinary links, once, a program whose nodes read the offset of their clock from a file.
var skewedBinary = sync.OnceValues(func() (string, error) {
	program := binary + "-skewed"
	const linked = "-w -X github.com/dunlindb/dunlin/internal/node.clockFileVariable=CLOCK_FILE"
	if out, err := exec.Command("go", "build", "-ldflags", linked, "-o", program, "../../../cmd/dunlin").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build: %w\n%s", err, out)
	}
	return program, nil
})

func startSkewed(t *testing.T, flags ...string) skewedCluster {
	c := newSkewed(t, 3, flags...)
	awaitNewestFeatures(t, startAll(c.nodes))
	return c
}

func newSkewed(t *testing.T, count int, flags ...string) skewedCluster {
	if testing.Short() {
		t.Skip("it links another binary, and waits for leases")
	}
	program, err := skewedBinary()
	if err != nil {
		t.Fatal(err)
	}
	nodes := newCluster(t, count, flags...)
	for _, n := range nodes {
		n.program, n.env = program, []string{"CLOCK_FILE=" + n.dir + ".clock"}
	}
	return skewedCluster{operator{nodes[0]}, nodes}
}

// restartAt kills all nodes, and starts them with other clocks.
func (c skewedCluster) restartAt(off time.Duration) {
	for _, n := range c.nodes {
		n.kill()
	}
	c.setClocks(off, c.nodes...)
	for _, n := range c.nodes {
		n.start()
	}
}

// setClocks replaces the files at once, because a node reads its own at any moment.
func (c skewedCluster) setClocks(off time.Duration, nodes ...*node) {
	for _, n := range nodes {
		err := os.WriteFile(n.dir+".new", []byte(off.String()), 0o600)
		if err == nil {
			err = os.Rename(n.dir+".new", n.dir+".clock")
		}
		if err != nil {
			c.n.t.Fatal(err)
		}
	}
}

func (c skewedCluster) put(n *node, key, value string) {
	c.n.t.Helper()
	await(c.n.t, time.Minute, "a write through "+n.host, func() bool {
		code, _ := cli(c.n.t, "kv", "put", "b", key, value, "--node", n.host)
		return code == 0
	})
}

// append waits until a node accepts an event.
func (c skewedCluster) append(n *node, event string) {
	c.n.t.Helper()
	await(c.n.t, time.Minute, n.host+" to accept "+event, func() bool {
		response, err := http.Post(n.url()+"/v1/streams/s/events", "application/json", strings.NewReader(event))
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusCreated
	})
}

func (c skewedCluster) expectValue(n *node, key, want string) {
	c.n.t.Helper()
	if status, got := get(n.url() + "/v1/kv/b/" + key); status != http.StatusOK || got != want {
		c.n.t.Errorf("through %s, %s is %d %q, want %q", n.host, key, status, got, want)
	}
}

func TestACorrectionEndsTheHarm(t *testing.T) {
	parallel(t)
	c := startSkewed(t)
	c.does(0, "Nothing waits for the time", "clock")
	c.setClocks(time.Hour, c.nodes[0])
	c.awaits("is 1h ahead of the others", "doctor")
	c.does(0, "wrong clock, ignores its clock", "clock")

	c.setClocks(time.Hour, c.nodes...)
	c.awaits("Deletion lags 1h behind the clocks", "doctor")
	c.put(c.nodes[0], "k", "wrong")
	c.append(c.n, `{"data":"wrong"}`)

	c.setClocks(0, c.nodes...)
	for _, n := range c.nodes {
		operator{n}.awaits("Write timestamps have a lead of 1h", "clock")
	}
	c.put(c.nodes[1], "k", "later")
	c.expectValue(c.nodes[2], "k", "later")
	c.append(c.nodes[1], `{"data":"later"}`)
	await(t, time.Minute, "a tail to deliver both events", func() bool {
		_, text := get(c.n.url() + "/v1/streams/s/tail?after=start&wait=1s")
		return strings.Contains(text, `"wrong"`) && strings.Contains(text, `"later"`)
	})
	succeed(t, "kv", "put", "b", "lease", "v", "--ttl", "2s", "--node", c.n.host)
	await(t, time.Minute, "a new TTL to end", func() bool {
		status, _ := get(c.nodes[2].url() + "/v1/kv/b/lease")
		return status == http.StatusNotFound
	})
}

func TestOnlyAConfirmationLetsALeapDelete(t *testing.T) {
	parallelFirst(t)
	const outage = 13 * 24 * time.Hour
	c := startSkewed(t)
	c.does(0, "", "table set dunlin.events --retention 7d")
	c.append(c.n, `{"data":1}`)

	c.setClocks(year, c.nodes...)
	c.awaits("have leapt, and are 365d ahead", "doctor")
	c.put(c.nodes[1], "k", "ignored")

	c.restartAt(year)
	c.awaits("Writes are held, because the clocks are 365d past", "doctor")
	c.restartAt(0)
	c.put(c.nodes[2], "k", "after a wrong year")
	if out := c.does(0, "The cluster's time is", "clock"); strings.Contains(out, "have a lead") {
		t.Errorf("the wrong year has left a lead:\n%s", out)
	}

	c.restartAt(outage)
	c.put(c.nodes[2], "k", "after an outage")
	c.awaits("Deletion lags 13d behind the clocks", "doctor")
	preview := c.does(0, "Nothing was changed", "clock confirm --dry-run")
	saysAll(t, "the preview", preview, "the rows of dunlin.events before", "WARNING: the clock of this command's machine differs by 13d")
	c.does(1, "add --yes", "clock confirm")
	c.does(0, "lag by 13d", "clock")
	c.does(0, "accepted the time", "clock confirm --yes")
	c.awaits("Nothing waits for the time", "clock")
}

// TestAProtectedClusterIsConfirmedAfterAYear: certificates of its last run's time have long expired.
func TestAProtectedClusterIsConfirmedAfterAYear(t *testing.T) {
	parallel(t)
	c := newSkewed(t, 3)
	c.setClocks(-year, c.nodes...)
	ca := protect(t, startAll(c.nodes))
	for _, n := range c.nodes {
		await(t, readyDeadline, "the protection of "+n.host, func() bool { return contents(filepath.Join(n.dir, client.CAFile)) != "" })
	}
	c.restartAt(0)
	remote := func(args ...string) string {
		command := exec.Command(binary, append(args, "--node", "https://"+c.n.host)...)
		command.Env = append(os.Environ(), "DUNLIN_CA="+ca, "DUNLIN_USER="+c.n.login.User, "DUNLIN_PASSWORD="+c.n.login.Password)
		out, _ := command.CombinedOutput() // the callers look at the text
		return string(out)
	}
	for _, n := range c.nodes {
		n.awaitUnready("over 14 days after")
	}
	c.awaits("Writes are held", "doctor")
	lastRun := time.Now().Add(-year).UTC().Format("2006-01")
	saysAll(t, "the status", remote("status"), lastRun, "Check the clocks first", "dunlin clock confirm")
	await(t, time.Minute, "the confirmation", func() bool {
		return strings.Contains(remote("clock", "confirm", "--yes"), "3 of 3 members accepted the time")
	})
	remote("kv", "put", "b", "k", "after a year")
	saysAll(t, "the value", remote("kv", "get", "b", "k"), "after a year")
}

// TestATrustedClockGoesOn is a development cluster on a laptop that has slept over a weekend.
func TestATrustedClockGoesOn(t *testing.T) {
	parallel(t)
	const weekend = 62 * time.Hour
	c := startSkewed(t, "--clock-trust")
	c.setClocks(weekend, c.nodes...)
	c.append(c.n, `{"data":1,"time":"`+time.Now().Add(weekend).Format(time.RFC3339)+`"}`)
	c.awaits("Nothing waits for the time", "clock")
	c.awaits("No problems found", "doctor")
}
