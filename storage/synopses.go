package storage

import (
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/format/backfill"
)

// BackfillSynopses reports the sealed events that lack synopses. With a positive rate, in bytes a
// second, the engine also rewrites their runs for the next minute. The call does not wait for that.
func (e *Engine) BackfillSynopses(rate int64) (m backfill.Member, err error) {
	if !e.gate.enter() {
		return m, ErrClosed
	}
	defer e.gate.leave()
	if !e.runs.KeepsSynopses() {
		return m, errors.New("the node has not reached feature level 7 yet; try again in a few seconds")
	}
	if rate > 0 {
		e.runs.Backfill(rate)
	}
	left := e.runs.Undescribed()
	m.Runs, m.Bytes = left.Runs, left.Bytes
	switch {
	case left.Runs == 0:
	case e.Disk.check() != nil || left.Cramped > 0 && left.Cramped+left.Held == left.Runs:
		m.Blocked = "the disk has too little free space for a copy; free some space"
	case left.Failure != nil:
		m.Blocked = fmt.Sprintf("new runs cannot be written: %v; check the disk and the node's limits", left.Failure)
	case left.Held == left.Runs:
		m.Blocked = `the runs are damaged, or a new replica is copying them; see "dunlin doctor"`
	}
	return m, nil
}
