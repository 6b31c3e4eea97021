package soak

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// One key is a counter, which conditional writes raise. Paxos depends on synced promises and acceptances:
// if they are lost, a later read finds a lower count than a write has acknowledged.
const counterKey = "counter"

func (r *run) raiseCounter(ctx context.Context) error {
	if r.cluster.Load().values.Sloppy { // such a table takes no conditions
		<-ctx.Done()
		return ctx.Err()
	}
	level := r.plan.WriteLevel
	if level == "any" {
		level = "one"
	}
	return every(ctx, keyPause, func() error {
		return r.operate(ctx, conditionalWrites, time.Now(), func() error {
			count, version, err := r.readCounter(ctx, checkLiveConditions, "serial")
			if err != nil {
				return err
			}
			next := client.Value{Data: strconv.AppendInt(nil, count+1, 10), ContentType: "text/plain"}
			condition := client.Condition{Match: version, NoneMatch: version == "", Level: level}
			_, err = r.client.PutIf(ctx, r.plan.name(), counterKey, next, 0, condition)
			if errors.Is(err, client.ErrConditionFailed) { // an earlier attempt has taken effect late
				return nil
			}
			if err == nil {
				r.update(func(l *ledger) { l.Counter = count + 1 })
			}
			return err
		})
	})
}

// readCounter judges the count. Attempts whose outcome is unknown may have raised it, so only a lower one is a defect.
func (r *run) readCounter(ctx context.Context, check, level string) (count int64, version string, err error) {
	value, err := r.client.Get(ctx, r.plan.name(), counterKey, level)
	if err != nil && !isNotFound(err) {
		return 0, "", err
	}
	r.countChecked(check, 1)
	acknowledged := view(r, func(l *ledger) int64 { return l.Counter })
	count, invalid := strconv.ParseInt(string(value.Data), 10, 64)
	subject := fmt.Sprintf("key %s of bucket %s, acknowledged at %d, reads %.60q", counterKey, r.plan.name(), acknowledged, value.Data)
	switch {
	case err == nil && invalid != nil:
		r.found(check, altered, 1, subject)
	case count < acknowledged:
		r.found(check, stale, 1, subject)
	}
	return count, value.Version, nil
}

func (r *run) verifyCounter(ctx context.Context, _ *atomic.Int64) error {
	if r.ledger.Counter == 0 {
		return nil
	}
	return r.patiently(ctx, func() error {
		_, _, err := r.readCounter(ctx, checkConditions, r.promises.finalLevel)
		return err
	})
}
