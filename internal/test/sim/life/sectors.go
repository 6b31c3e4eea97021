package life

import (
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// An unreadable sector excuses what a flipped bit in the same file does. A sole replica has no excuse
// until the operator accepts the loss, so it must have every row again if the error passes first.

// damageOrWearOut is damage. In one of three files that hold only rows, the disk reports the damage
// as a read error.
func (w *world) damageOrWearOut(m *machine, f disk.File) {
	bit := w.drawBelow(8 * len(f.Content))
	if isVital(f) || w.extra.IntN(3) > 0 {
		w.damageBit(m, f, bit)
		return
	}
	w.wearOut(m, f, bit/8, oneOf(w.extra, 0, 0, 20*time.Second, 3*time.Minute))
}

// wearOut makes the sector with a byte of a file unreadable for some time; 0 is for good.
func (w *world) wearOut(m *machine, f disk.File, at int, lasts time.Duration) {
	if w.cluster.Disk(m.index).MakeUnreadable(f.Path, at) != nil {
		return // the node has just removed the file
	}
	w.note("machine %d: byte %d of %d of %s is unreadable for %s (0s: for good)", m.index, at, len(f.Content), f.Path, lasts)
	w.happened("unreadable sector")
	w.excuseDamage(m, f)
	if lasts == 0 {
		return
	}
	w.aside(func() {
		w.later("waiting for read errors to pass", lasts, func() bool {
			w.cluster.Disk(m.index).MakeReadable()
			w.note("machine %d: the read errors have passed", m.index)
			return true
		})
	})
}
