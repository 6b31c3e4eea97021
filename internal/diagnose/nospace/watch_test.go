package nospace

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/diskfault"
	"github.com/dunlindb/dunlin/storage"
)

type volume struct {
	vfs.FS
	free atomic.Uint64
}

func (v *volume) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: v.free.Load(), TotalBytes: 1 << 30}, nil
}

func TestOneLineForAShortage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		var v volume
		plain := slog.NewTextHandler(&out, nil)
		w := New(&v, "/data/", slog.New(plain))
		log := slog.New(w.Quiet(plain)).With("node", 1)
		expect := func(want ...string) {
			t.Helper()
			lines := strings.FieldsFunc(out.String(), func(r rune) bool { return r == '\n' })
			out.Reset()
			if len(lines) != len(want) {
				t.Fatalf("the lines are %q, want %q", lines, want)
			}
			for i, part := range want {
				if !strings.Contains(lines[i], part) {
					t.Errorf("%q lacks %q", lines[i], part)
				}
			}
		}
		pass := func(seconds int) {
			for range seconds {
				time.Sleep(Every)
				_, _ = w.Step(t.Context())
			}
		}
		refused := &storage.DiskFullError{Dir: "/data", Free: 3 << 20}

		v.free.Store(3 << 20)
		log.Warn("job failed", "error", refused)
		log.Warn("audit failed", "error", &fs.PathError{Op: "write", Path: "/var/log/audit", Err: syscall.ENOSPC})
		expect("job failed", "audit failed")

		v.free.Store(0)
		for range 10 {
			log.Warn("job failed", "error", refused)
			pass(20)
		}
		log.Warn("peer lost", "error", errors.New("connection reset"))
		expect("no free space at all", "peer lost")

		v.free.Store(3 << 20) // too little for the flush that is tried again and again
		for range 10 {
			log.Warn("flush failed", "error", &fs.PathError{Op: "write", Path: "/data/rows/1.sst", Err: syscall.ENOSPC})
			pass(4)
		}
		expect()

		pass(10)
		log.Warn("job failed", "error", refused)
		expect("free space again", "job failed")
	})
}

func TestSymptomsAreMarkedAndNotWorded(t *testing.T) {
	var out strings.Builder
	w := New(new(volume), "/data", slog.New(slog.DiscardHandler))
	log := slog.New(w.Quiet(slog.NewTextHandler(&out, nil)))

	log.WarnContext(diskfault.Symptom(), "any words")
	for _, err := range []error{
		w.Check(),
		diskfault.ErrNoRoom,
		wire.Verdict{Code: wire.Failed, Reason: wire.ReasonDiskFull, Detail: "any words"}.Err(),
	} {
		log.Warn("job failed", "error", err)
	}
	if out.Len() > 0 {
		t.Errorf("symptoms were logged:\n%s", &out)
	}

	log.Warn("writes are stalled", "error", errors.New(`no table is named "the disk is full"`))
	if out.Len() == 0 {
		t.Error("a line was dropped for its words")
	}
}

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v volume
		w := New(&v, "/data", slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := w.Await(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without space: %v", err)
		}
		time.AfterFunc(time.Minute, func() { v.free.Store(least) })
		if err := w.Await(t.Context()); err != nil || w.Check() != nil {
			t.Errorf("with space: %v", err)
		}
	})
}
