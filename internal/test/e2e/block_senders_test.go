package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/shipments"
)

// blockUser sends events to one node, and watches how they travel.
type blockUser struct {
	locationUser
	client *client.Client
}

// expectBlocks wants a share of the events of a step in blocks. A busy machine may pause a sender for so
// long that its batch ends, so the step gets several tries, each with its own suffix for streams.
func (u blockUser) expectBlocks(what string, share float64, step func(suffix string) (events int)) {
	u.t.Helper()
	const name, tries = "dunlin_coordinator_block_rows_total", 8
	var shares []float64
	for try := range tries {
		before := metric(u.node, name)
		events := step(fmt.Sprint("-", try))
		shares = append(shares, (metric(u.node, name)-before)/float64(events))
		if shares[try] >= share {
			u.t.Logf("%s: %.2f", what, shares)
			return
		}
	}
	u.t.Errorf("%s: the shares of events in blocks are %.2f, want %.2f", what, shares, share)
}

// expectLines reads streams back, which must have so many of shipments.Line in all.
func (u blockUser) expectLines(streams []string, events int) {
	u.t.Helper()
	for i, stream := range streams {
		line := 0
		for ev, err := range u.client.Events(u.t.Context(), stream, client.ReadOptions{}) {
			text := strings.ReplaceAll(string(ev.Data), `\"`, `"`)
			if err != nil || !strings.Contains(text, shipments.Line(i, line)) {
				u.t.Fatalf("event %d of %s is %s: %v", line, stream, ev.Data, err)
			}
			line++
		}
		if want := events / len(streams); line != want {
			u.t.Fatalf("%s has %d events, want %d", stream, line, want)
		}
	}
}

func (u blockUser) ship(s shipments.Shipment) {
	u.t.Helper()
	r, err := http.NewRequest(http.MethodPost, u.node.url()+s.Path, strings.NewReader(s.Body))
	if err != nil {
		u.t.Fatal(err)
	}
	r.Header = s.Header
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		u.t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		u.t.Fatalf("%s: %s", s.Name, response.Status)
	}
}

// run gives a command its input in a file or a pipe.
func (u blockUser) run(input string, piped bool, args ...string) {
	u.t.Helper()
	cmd := exec.Command(binary, args...)
	if piped {
		cmd.Stdin = strings.NewReader(input)
		cmd.Args = append(cmd.Args, "-")
	} else {
		cmd.Args = append(cmd.Args, writeFile(u.t, input))
	}
	cmd.Args = append(cmd.Args, "--node", u.node.host)
	if out, err := cmd.CombinedOutput(); err != nil {
		u.t.Fatalf("%v: %s", err, out)
	}
}

// The test is serial, because a node cuts a batch whose sender pauses for a few milliseconds.
func TestRealSendersGetBlocks(t *testing.T) {
	const streams, lines, events = 10, 300, 3000
	n := startCluster(t, 1)[0]
	u := blockUser{locationUser{t: t, node: n}, connect(t, 1, n)}
	var sent []shipments.Shipment
	send := func(what string, share float64, form int, by func(shipments.Shipment)) {
		u.expectBlocks(what, share, func(suffix string) int {
			s := shipments.All(fmt.Sprint("-", len(sent), suffix), streams, lines)[form]
			by(s)
			u.expectLines(s.Streams, events)
			sent = append(sent, s)
			return events
		})
	}
	for form, s := range shipments.All("", 1, 1) {
		send(s.Name, 1, form, u.ship)
	}
	for _, piped := range []bool{false, true} {
		const manyStreams, oneStream = 0, 1 // of shipments.All
		send(fmt.Sprint("event load, piped ", piped), 0.9, manyStreams, func(s shipments.Shipment) { u.run(s.Body, piped, "event", "load", "-f") })
		send(fmt.Sprint("event append, piped ", piped), 0.9, oneStream, func(s shipments.Shipment) { u.run(s.Body, piped, "event", "append", s.Streams[0]) })
	}

	dir := t.TempDir()
	u.backUp(dir)
	u.expectBlocks("restore", 0.9, func(string) int {
		u.expect(0, "", "restore", dir, "--replace", "--yes")
		return len(sent) * events
	})
	for _, s := range sent {
		u.expectLines(s.Streams, events)
	}
}
