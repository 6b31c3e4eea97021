package health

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

// This file follows the comparison that "dunlin repair now" starts. It never takes the result of
// an earlier comparison for that one's.

const (
	repairPollEvery  = 250 * time.Millisecond
	repairPrintEvery = 10 * time.Second
	// repairFailuresMax is how many requests in a row may fail before a peer counts as unreachable.
	repairFailuresMax = 3
	// failedSessionsMax is higher, since a change of the catalog fails all open sessions once.
	failedSessionsMax = 20
)

// rangesLeft returns how many ranges, by keyspace and peer, wait for a requested comparison.
func rangesLeft(r admin.Repair) (ranges int) {
	if r.Requested != nil {
		for _, p := range r.Requested.Peers {
			ranges += p.RangesLeft
		}
	}
	return ranges
}

// unreachablePeers names the peers that hold the comparison up.
func unreachablePeers(r *admin.RequestedRepair) string {
	var peers []string
	for _, p := range r.Peers {
		name := fmt.Sprintf("node %s (%s)", text.Short(p.Node), text.Plain(p.Address))
		switch {
		case p.RangesLeft == 0 && !r.Starting:
		case !p.Alive:
			peers = append(peers, name+" is down")
		case p.Failures >= repairFailuresMax:
			peers = append(peers, name+" is unreachable, or refuses the comparison")
		case p.FailedSessions >= failedSessionsMax:
			peers = append(peers, "each comparison with "+name+` fails: see "dunlin doctor"`)
		}
	}
	return strings.Join(peers, "; ")
}

// describeStartedRepair describes the response to the request.
func describeStartedRepair(r admin.Repair) string {
	summary := "The comparison has only started, and goes on in the background. --wait waits for its result."
	if peers := unreachablePeers(r.Requested); peers != "" {
		summary += "\nWarning: it cannot finish, because " + peers + "."
	}
	return summary
}

// waitForRepair polls until the comparison is complete, and describes the result. A timeout of 0 is none.
func waitForRepair(ctx context.Context, progress io.Writer, started admin.Repair, poll func(context.Context) (admin.Repair, error), timeout time.Duration) (string, error) {
	began := time.Now()
	printed := began
	for now := started; ; {
		r := now.Requested
		if r == nil || !r.First.Equal(started.Requested.First) {
			return "", errors.New("the node has restarted, and has forgotten the request: run the command again")
		}
		left := text.Count(rangesLeft(now), "range", "ranges")
		switch peers := unreachablePeers(r); {
		case r.Starting:
		case rangesLeft(now) == 0 && len(r.Peers) == 0:
			return "This node has no other replica to compare with.", nil
		case rangesLeft(now) == 0:
			return "Each range of this node has been compared with every other replica.", nil
		case peers != "":
			return "", fmt.Errorf("%s not compared, because %s. The node goes on trying", text.Count(rangesLeft(now), "range was", "ranges were"), peers)
		case time.Since(printed) >= repairPrintEvery:
			printed = time.Now()
			fmt.Fprintf(progress, "%s left, and %d in quarantine\n", left, len(now.Quarantined))
		}
		if timeout > 0 && time.Since(began) >= timeout {
			return "", fmt.Errorf("the comparison has %s left after %s, and goes on in the background", left, timeout)
		}
		err := conc.Sleep(ctx, repairPollEvery)
		if err == nil {
			now, err = poll(ctx)
		}
		if err != nil {
			return "", fmt.Errorf("the comparison is not known to be complete: %w", err)
		}
	}
}
