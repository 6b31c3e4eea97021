package tail

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// settlePause is the step by which the coordinator's watermarks advance.
	settlePause = 100 * time.Millisecond
	// settleTimeout is longer than watermarks lag when appends are slow.
	settleTimeout = 15 * time.Second
)

// settle returns the present time once that is a watermark of some ranges. No event with an earlier
// ingest time is acknowledged afterwards. So a read that begins then, and a tail from that time,
// together miss nothing.
func (t *Tailer) settle(ctx context.Context, ranges token.Set, level quorum.Level) (hlc.Timestamp, error) {
	at := t.env.Source.Clock()
	if at == 0 {
		return 0, ErrNoTime
	}
	for deadline := time.Now().Add(settleTimeout); time.Now().Before(deadline); {
		if err := conc.Sleep(ctx, settlePause); err != nil {
			return 0, err
		}
		if t.stopping.Err() != nil {
			return 0, coordinator.ErrStopping
		}
		q := coordinator.ChangesRequest{Ranges: ranges, After: at - 1, To: at, Level: level, MaxRows: 1, MaxBytes: t.cfg.PageBytes}
		page, _, err := t.read(ctx, &q)
		switch {
		case err != nil:
			return 0, err
		case len(page.Standing) > 0:
			return 0, unsettled("too few replicas of %d ranges have responded for level %s", len(page.Standing), level)
		case page.Mark >= at:
			return at, nil
		}
	}
	return 0, unsettled("the replicas' clocks have not reached this node's within %s", settleTimeout)
}

func unsettled(format string, args ...any) error {
	return &problem.UnavailableError{Detail: "the tail cannot begin: " + fmt.Sprintf(format, args...)}
}
