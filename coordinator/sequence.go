package coordinator

import (
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// A write's ingest time is final only when Commit returns: a write that stalls, arrives behind a tail's
// watermark or is stamped again gets a later one. So writes that must keep their order in tails are
// committed one after the other. This file lets a write do most of its work while it waits for its turn.

// Pack sorts and compresses the rows ahead of Commit. No row may be added afterwards. The work is lost if
// the write then needs a new ingest time, because blocks contain that.
func (w *Write) Pack() {
	if !w.travelsAlone() {
		return
	}
	d := w.c.takeDelivery(w.terms)
	d.writes = append(d.writes, w)
	d.pack()
	w.packed = d
}

// Follow ends the wait for an earlier write, whose final ingest time it takes. Commit then gives this
// write a later one. The timeout begins again, because the wait says nothing about this write's replicas.
func (w *Write) Follow(earlier hlc.Timestamp) {
	w.session = max(w.session, earlier)
	now := time.Now()
	w.waited += now.Sub(w.start)
	w.start = now
	w.deadline = now.Add(w.terms.timeout)
}

// KeepPlace lets Commit send the write with an ingest time that has aged while it waited. That saves rewriting
// and packing its rows, and costs a retry if a tail has passed that time.
func (w *Write) KeepPlace() { w.keepsPlace = true }

// Resent reports whether Commit has sent rows again, because they were late or their catalog was stale.
func (w *Write) Resent() bool { return w.resent }
