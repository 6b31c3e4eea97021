package soak

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// overtakeTime is enough for a running load to write more keys than a checkpoint allows for.
const overtakeTime = keyWritesAhead*keyPause + 2*time.Second

// refuseOutdatedLedger fails if the run has gone on without this ledger, which must then be a copy.
// A check of a copy would report the keys' later versions as a loss. It would also take deliveries
// from a load that still runs, which would then report a loss too.
//
// The evidence is a version that the ledger has not sent. No loss can produce such a version.
func (r *run) refuseOutdatedLedger(ctx context.Context, level string) error {
	if r.ledger.Finished {
		return nil
	}
	// A fresh copy of a running load's ledger looks like the ledger of a killed command.
	if r.ledger.Consuming {
		if err := conc.Sleep(ctx, overtakeTime); err != nil {
			return err
		}
	}
	return inParallel(ctx, keyWriters*keysPerGeneration, checkers, func(ctx context.Context, i int64) error {
		writer := i % keyWriters
		sent := r.ledger.Keys[writer].Sent
		k := keyOf(writer, sent+i/keyWriters)
		var got []byte
		err := r.patiently(ctx, func() (err error) {
			got, err = r.readKey(ctx, k, level)
			return err
		})
		if err == nil && got != nil && k.isAmong(got, k.versionAfter(sent)+1, versionsPerKey) {
			return badFlag("%s is an outdated copy, since its run has written more: give the --ledger that the load used last", r.cfg.Ledger)
		}
		return err
	})
}
