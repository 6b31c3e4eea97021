package wide

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// Thirty nodes have ten times the memtables of three, and fill them all at the same moment. So a
// turn that ended with its last response would pay for no flush and seal, or for those of several
// turns. A turn therefore lasts until its rows are sealed.
const (
	// sealAfter replaces the ten seconds without writes after which a node seals. The shorter a turn,
	// the less an error in the idle cost matters.
	sealAfter = 2 * time.Second
	// busyCores is how far above its idle cost a cluster counts as sealing.
	busyCores = 0.4

	// busyLimit is how long a cluster may be busy before its metrics are read anyway. Throttled
	// background work of thirty nodes can exceed busyCores.
	busyLimit = 20 * time.Second

	overrideVariable = "RUNS_CONFIG"
	unsealedMetric   = "dunlin_storage_unsealed_bytes"
)

// configureSealing has the nodes seal after each turn, and never merge: a merge would charge one
// turn for the rows of eight.
func configureSealing(binary string) error {
	program, err := os.ReadFile(binary)
	if err != nil {
		return err
	}
	if !bytes.Contains(program, []byte(overrideVariable)) {
		return fmt.Errorf("%s does not read $%s: link the binary as make bench-wide does", binary, overrideVariable)
	}
	return os.Setenv(overrideVariable, fmt.Sprintf(`{"IdleAfter":%d,"IdleBytes":1,"SettleAfter":0,"Merges":-2,"Final":0}`, sealAfter))
}

// reading is a cluster's counters at one time.
type reading struct {
	at      time.Time
	cpu     time.Duration
	metrics map[string]float64
}

// awaitSealed returns the counters once all rows are sealed. It watches the CPU first, since
// polling the metrics would cost a large cluster more than a small one.
func (c *cluster) awaitSealed(ctx context.Context) (r reading, err error) {
	const interval = 300 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if err := servers.Sleep(ctx, sealAfter); err != nil {
		return r, err
	}
	asked := time.Now()
	for {
		before := c.Usage().CPU
		if err := servers.Sleep(ctx, interval); err != nil {
			return r, fmt.Errorf("wait for the nodes to seal their rows: %w", err)
		}
		r = reading{at: time.Now(), cpu: c.Usage().CPU}
		busy := float64(r.cpu-before)/float64(interval) > slices.Min(c.idle)+busyCores
		if busy && time.Since(asked) < busyLimit {
			continue
		}
		if busy {
			log.Printf("%d nodes are still busy after %s: this turn's cost may include background work", len(c.Hosts), busyLimit)
		}
		asked = time.Now()
		r.metrics, err = c.Metrics(ctx)
		if err != nil || r.metrics[unsealedMetric] == 0 {
			return r, err
		}
	}
}
