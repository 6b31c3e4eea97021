// Package repairnow follows the comparison that "dunlin repair now" starts. It never takes the result of
// an earlier comparison for that one's.
package repairnow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	pollEvery  = 250 * time.Millisecond
	printEvery = 10 * time.Second
	// failuresMax is how many requests in a row may fail before a peer counts as unreachable.
	failuresMax = 3
	// failedSessionsMax is higher, since a change of the catalog fails all open sessions once.
	failedSessionsMax = 20
)

// Left returns how many ranges, by keyspace and peer, wait for a requested comparison.
func Left(r admin.Repair) (ranges int) {
	if r.Requested != nil {
		for _, p := range r.Requested.Peers {
			ranges += p.RangesLeft
		}
	}
	return ranges
}

// unreachable names the peers that hold the comparison up.
func unreachable(r *admin.RequestedRepair) string {
	var peers []string
	for _, p := range r.Peers {
		name := fmt.Sprintf("node %s (%s)", text.Short(p.Node), text.Plain(p.Address))
		switch {
		case p.RangesLeft == 0 && !r.Starting:
		case !p.Alive:
			peers = append(peers, name+" is down")
		case p.Failures >= failuresMax:
			peers = append(peers, name+" is unreachable, or refuses the comparison")
		case p.FailedSessions >= failedSessionsMax:
			peers = append(peers, "each comparison with "+name+` fails: see "dunlin doctor"`)
		}
	}
	return strings.Join(peers, "; ")
}

// Started describes the response to the request.
func Started(r admin.Repair) string {
	summary := "The comparison has only started, and goes on in the background. --wait waits for its result."
	if peers := unreachable(r.Requested); peers != "" {
		summary += "\nWarning: it cannot finish, because " + peers + "."
	}
	return summary
}

// Wait polls until the comparison is complete, and describes the result. A timeout of 0 is none.
func Wait(ctx context.Context, progress io.Writer, started admin.Repair, poll func(context.Context) (admin.Repair, error), timeout time.Duration) (string, error) {
	began := time.Now()
	printed := began
	for now := started; ; {
		r := now.Requested
		if r == nil || !r.First.Equal(started.Requested.First) {
			return "", errors.New("the node has restarted, and has forgotten the request: run the command again")
		}
		left := text.Count(Left(now), "range", "ranges")
		switch peers := unreachable(r); {
		case r.Starting:
		case Left(now) == 0 && len(r.Peers) == 0:
			return "This node has no other replica to compare with.", nil
		case Left(now) == 0:
			return "Each range of this node has been compared with every other replica.", nil
		case peers != "":
			return "", fmt.Errorf("%s not compared, because %s. The node goes on trying", text.Count(Left(now), "range was", "ranges were"), peers)
		case time.Since(printed) >= printEvery:
			printed = time.Now()
			fmt.Fprintf(progress, "%s left, and %d in quarantine\n", left, len(now.Quarantined))
		}
		if timeout > 0 && time.Since(began) >= timeout {
			return "", fmt.Errorf("the comparison has %s left after %s, and goes on in the background", left, timeout)
		}
		err := conc.Sleep(ctx, pollEvery)
		if err == nil {
			now, err = poll(ctx)
		}
		if err != nil {
			return "", fmt.Errorf("the comparison is not known to be complete: %w", err)
		}
	}
}
