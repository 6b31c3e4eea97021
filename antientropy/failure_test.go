package antientropy

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestFailureAfterDamage: a range has not come if its session broke off, whatever it passed over before.
func TestFailureAfterDamage(t *testing.T) {
	for _, whole := range []bool{false, true} {
		bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
			b.apply(t, mutation(kit.Rows, "p", 5, true, 1, 1)...)
			next := refusal(reasonCorrupt, "a head cannot be read")
			c.intercept = func(_, _ int, kind string, _ []byte) (err error) {
				if kind == message.Rows {
					err, next = next, errors.New("the line is cut")
				}
				return err
			}
			s := session{a: a.ae, peer: b.id, whole: whole, subject: a.ae.subject(a.view, shared{a.view.Ring.PlacementName(0), rangeOf("p")})}
			if err := s.run(t.Context()); pulledAll(err) {
				t.Errorf("whole %v: the range has come, with %v", whole, err)
			}
		})
	}
}

// TestGravestReason: an error that is passed over, or not logged, does not hide another one.
func TestGravestReason(t *testing.T) {
	for _, c := range []struct{ rows, pull, want string }{
		{reasonFailed, reasonBusy, reasonFailed},
		{reasonBusy, reasonFailed, reasonFailed},
		{reasonCorrupt, reasonPartly, reasonCorrupt},
		{reasonPartly, reasonCorrupt, reasonCorrupt},
		{reasonCorrupt, reasonBusy, reasonBusy},
	} {
		refusals := map[string]error{message.Rows: refusal(c.rows, "no"), message.Pull: refusal(c.pull, "no")}
		bubble(t, nil, func(t *testing.T, cl *cluster, a, b *node) {
			a.apply(t, kit.Rows.Entry("p", 1, 1, "v"))
			b.apply(t, kit.Rows.Entry("p", 2, 1, "v"))
			cl.intercept = func(_, _ int, kind string, _ []byte) error { return refusals[kind] }
			if got := reasonOf(a.session(t, b)); got != c.want {
				t.Errorf("%+v: %s", c, got)
			}
		})
	}
}

// TestUnreadableRowsAreLoggedHourly, although each round's session meets them.
func TestUnreadableRowsAreLoggedHourly(t *testing.T) {
	var log strings.Builder
	a := &AntiEntropy{env: Env{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	p, began := &peer{}, time.Now()
	for passed := time.Duration(0); passed < 90*time.Minute; passed += 10 * time.Second {
		a.failed(nil, began.Add(passed), p, "session", refusal(reasonCorrupt, "a row cannot be decoded"))
	}
	if n := strings.Count(log.String(), "level=ERROR"); n != 2 {
		t.Errorf("%d errors in 90 minutes", n)
	}
}

// filling is a disk that can be made to look full: then it takes only deletions.
type filling struct {
	vfs.FS
	full atomic.Bool
	used uint64 // of the reserve while it is full; beyond half of that, deletions are refused too
	// crowded has just over half of the reserve used, whatever used says.
	crowded atomic.Bool
}

func (f *filling) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	if !f.full.Load() {
		return f.FS.GetDiskUsage(dir)
	}
	if f.crowded.Load() {
		return vfs.DiskUsage{AvailBytes: uint64(kit.Store().DiskReserve)/2 - 1}, nil
	}
	return vfs.DiskUsage{AvailBytes: uint64(kit.Store().DiskReserve) - 1 - f.used}, nil
}

// TestFullDiskTakesDeletions: they must not wait for rows that have no room until they have come.
func TestFullDiskTakesDeletions(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		disk := &filling{FS: a.fs}
		a.close(t)
		a.fs = disk
		c.open(t, a)
		a.apply(t, kit.Rows.Entry("p", 1, 1, "old"))
		b.apply(t, kit.Rows.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: 2, Seconds: time.Now().Unix()}}))
		b.apply(t, kit.Rows.Entry(inOneRange(1)[0], 1, 3, "new"))
		disk.full.Store(true)
		time.Sleep(time.Minute)
		if err := a.session(t, b); pulledAll(err) {
			t.Errorf("the range has come, with %v", err)
		}
		if a.shows(t, kit.Rows, "p") != b.shows(t, kit.Rows, "p") {
			t.Error("the deletion has not come")
		}
	})
}

// TestShadowedRowsAreNotStoredAgain: a replica whose disk refuses even a tombstone offers the deleted
// rows in every session. Its peer must take only the rows that the tombstone leaves.
func TestShadowedRowsAreNotStoredAgain(t *testing.T) {
	for _, table := range []kit.Table{kit.Rows, kit.Days} {
		bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
			disk := &filling{FS: a.fs, used: uint64(kit.Store().DiskReserve) - 1<<20}
			a.close(t)
			a.fs = disk
			c.open(t, a)
			for i := range 20 {
				a.apply(t, table.Entry("p", i, 1, "deleted"))
			}
			a.apply(t, table.Entry("p", 20, 3, "newer"), table.Entry(inOneRange(1)[0], 1, 1, "beside"))
			b.apply(t, table.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: 2, Seconds: time.Now().Unix()}}))
			disk.full.Store(true)
			time.Sleep(time.Minute)
			for range 3 {
				if a.session(t, b) == nil || b.session(t, a) == nil {
					t.Fatal("the full disk has taken the tombstone")
				}
			}
			if pulled, stored := b.counter(b.ae.metrics.rowsPulled), len(b.stored(t, rangeOf("p"))); pulled != 2 || stored != 3 {
				t.Errorf("table %d: %d rows were pulled and %d keys are stored, want 2 rows and the header", table.ID, pulled, stored)
			}
		})
	}
}
