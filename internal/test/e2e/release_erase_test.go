//go:build linux

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// checkErasures erases by a query with each version's command, through a node of each version. Every
// member must search, also for text that JSON has escaped, and only the match may go.
func (r *releaseCluster) checkErasures(upgraded, old *node) {
	c := connect(r.t, 27, upgraded)
	// A hint seldom makes the command wait, so this erasure shows that the test can handle that.
	if r.tryErasure(c, binary, upgraded, "erased/0", "--wait") {
		r.t.Error("an erasure with --wait has ended before tombstone GC")
	}
	trials := 0
	for _, program := range []string{binary, r.release} {
		for _, n := range []*node{upgraded, old} {
			await(r.t, upgradePatience, "an erasure that need not wait for tombstone GC", func() bool {
				trials++
				return r.tryErasure(c, program, n, fmt.Sprintf("erased/%d", trials))
			})
		}
	}
}

// tryErasure erases one of two events in a new stream. It reports whether the command has ended by itself.
func (r *releaseCluster) tryErasure(c *client.Client, program string, n *node, stream string, flags ...string) (ended bool) {
	for _, data := range []string{`"salt \u0026 tea"`, `"salt"`} {
		_, err := c.Append(r.t.Context(), stream, client.Event{Data: json.RawMessage(data)}, "all")
		r.must(err)
	}
	erase := exec.Command(program, "event", "erase", fmt.Sprintf(`{stream=%q} |= "salt & tea"`, stream), "--yes", "--http", n.url())
	erase.Args = append(erase.Args, flags...)
	erase.Env = append(os.Environ(), "DUNLIN_USER="+n.login.User, "DUNLIN_PASSWORD="+n.login.Password)
	out, interrupted, err := r.runUntilItWaits(erase)
	// The writers that run meanwhile may have a hint or a conditional write under way.
	skipsAMember := strings.Count(out, "Not searched") > strings.Count(out, "has hints, logged batches")
	if (err != nil && !interrupted) || skipsAMember {
		r.t.Errorf("%s erases through %s: %v\n%s", program, n.host, err, out)
	}
	var left []string
	for ev, err := range c.Events(r.t.Context(), stream, client.ReadOptions{Level: "all"}) {
		r.must(err)
		left = append(left, string(ev.Data))
	}
	if !slices.Equal(left, []string{`"salt"`}) {
		r.t.Errorf("%s erases through %s, and leaves %q:\n%s", program, n.host, left, out)
	}
	return !interrupted
}

// runUntilItWaits interrupts an erasure once it has deleted its matches and begins to wait. It waits if its
// search has met a hint, and tombstone GC then takes a quarter of an hour or more.
func (r *releaseCluster) runUntilItWaits(erase *exec.Cmd) (out string, interrupted bool, err error) {
	pipe, err := erase.StdoutPipe()
	r.must(err)
	erase.Stderr = erase.Stdout
	r.must(erase.Start())
	var printed strings.Builder
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		fmt.Fprintln(&printed, lines.Text())
		if strings.Contains(lines.Text(), "Waiting until no disk has a match") {
			r.must(erase.Process.Signal(os.Interrupt))
			interrupted = true
		}
	}
	err = erase.Wait()
	return printed.String(), interrupted, err
}
