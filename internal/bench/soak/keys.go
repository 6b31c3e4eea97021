package soak

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	keyPause = 200 * time.Millisecond // between two writes of a writer
	// keyWritesAhead is how far a writer may be ahead of the last checkpoint. After a kill, at
	// most one version of each key is therefore in doubt.
	keyWritesAhead = keysPerGeneration
)

func (r *run) writeKeys(ctx context.Context) error {
	return inParallel(ctx, keyWriters, keyWriters, func(ctx context.Context, writer int64) error {
		return every(ctx, keyPause, func() error { return r.writeNextKey(ctx, writer) })
	})
}

// writeNextKey reads the key first, because the write would hide the loss of the previous version.
func (r *run) writeNextKey(ctx context.Context, writer int64) error {
	progress := view(r, func(l *ledger) keyProgress { return l.Keys[writer] })
	writes := progress.Acknowledged + 1
	if err := r.awaitCheckpoint(ctx, writer, writes); err != nil {
		return err
	}
	k := keyOf(writer, progress.Acknowledged)
	var got []byte
	err := r.operate(ctx, reads, time.Now(), func() (err error) {
		got, err = r.readKey(ctx, k, r.plan.ReadLevel)
		return err
	})
	if err != nil {
		return err
	}
	r.judgeKey(checkLiveKeys, k, got)

	r.update(func(l *ledger) { l.Keys[writer].Sent = max(progress.Sent, writes) })
	err = r.operate(ctx, keyWrites, time.Now(), func() error { return r.writeKey(ctx, k, k.value(k.versionAfter(writes))) })
	if err != nil {
		return err
	}
	r.update(func(l *ledger) { l.Keys[writer].Acknowledged = writes })
	return nil
}

// awaitCheckpoint waits until the saved ledger allows for so many writes of a writer.
func (r *run) awaitCheckpoint(ctx context.Context, writer, writes int64) error {
	for writes > r.savedKeys.Load()[writer].Acknowledged+keyWritesAhead {
		if err := conc.Sleep(ctx, keyPause); err != nil {
			return err
		}
	}
	return nil
}

// writeKey deletes the key if the value is nil.
func (r *run) writeKey(ctx context.Context, k key, value []byte) error {
	if value == nil {
		return r.client.Delete(ctx, r.plan.name(), k.String(), r.plan.WriteLevel)
	}
	return r.client.Put(ctx, r.plan.name(), k.String(), client.Value{Data: value, ContentType: "text/plain"}, 0, r.plan.WriteLevel)
}

// readKey returns nil only for a key that does not exist.
func (r *run) readKey(ctx context.Context, k key, level string) ([]byte, error) {
	value, err := r.client.Get(ctx, r.plan.name(), k.String(), level)
	if isNotFound(err) {
		return nil, nil
	}
	return append([]byte{}, value.Data...), err
}

func (r *run) judgeKey(check string, k key, got []byte) {
	progress := view(r, func(l *ledger) keyProgress { return l.Keys[k.writer] })
	r.countChecked(check, 1)
	d := k.judge(got, progress)
	if d == intact {
		return
	}
	subject := fmt.Sprintf("key %s of bucket %s, acknowledged at version %d", k, r.plan.name(), k.versionAfter(progress.Acknowledged))
	if got != nil {
		subject += fmt.Sprintf(", reads %.60q", got)
	}
	r.found(check, d, 1, subject)
}

// forEachKey repeats a request for each key that the run may have written, until it succeeds.
func (r *run) forEachKey(ctx context.Context, done *atomic.Int64, request func(context.Context, key) error) error {
	for writer, progress := range r.ledger.Keys {
		err := inParallel(ctx, progress.keys(), checkers, func(ctx context.Context, number int64) error {
			defer done.Add(1)
			return r.patiently(ctx, func() error { return request(ctx, key{int64(writer), number}) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) verifyKeys(ctx context.Context, done *atomic.Int64) error {
	return r.forEachKey(ctx, done, func(ctx context.Context, k key) error {
		got, err := r.readKey(ctx, k, r.promises.finalLevel)
		if err == nil {
			r.judgeKey(checkKeys, k, got)
		}
		return err
	})
}
