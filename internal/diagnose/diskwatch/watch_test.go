package diskwatch

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// takes runs an operation of some length.
func takes(w *Watch, kind string, d time.Duration) {
	defer w.Begin(&Operation{Kind: kind, Path: "/data"}).End()
	time.Sleep(d)
}

func TestOldestOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New()
		var running sync.WaitGroup
		running.Go(func() { takes(w, "sync", time.Minute) })
		time.Sleep(time.Second)
		for range 4 * slots { // more than can be tracked
			running.Go(func() { takes(w, "read", 2*time.Minute) })
		}
		time.Sleep(29 * time.Second)
		if got := w.State(); got.Oldest != (Timed{Operation{"sync", "/data"}, 30 * time.Second}) || got.SlowShare != 1 {
			t.Errorf("during the sync: %+v", got)
		}
		time.Sleep(31 * time.Second)
		if got := w.Oldest(); got.Kind != "read" || got.Took != time.Minute {
			t.Errorf("after the sync: %+v", got)
		}
		running.Wait()
		time.Sleep(Window)
		if got := w.State(); got != (State{}) {
			t.Errorf("after all operations: %+v", got)
		}
	})
}

func TestSlowShare(t *testing.T) {
	for _, c := range []struct {
		name             string
		parallel, rounds int
		took, pause      time.Duration
		share            float64
	}{
		{name: "a busy disk that is fast", parallel: 8, rounds: 50, took: 400 * time.Millisecond},
		{name: "one pause that many operations meet", parallel: 100, rounds: 1, took: time.Second, share: 0.1},
		{name: "slow half of the time", parallel: 1, rounds: 20, took: time.Second, pause: time.Second, share: 0.5},
		{name: "always slow", parallel: 2, rounds: 9, took: 3 * time.Second, share: 1},
		{name: "a hang that has ended", parallel: 1, rounds: 1, took: time.Hour, pause: 7 * time.Second, share: 0.3},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := New()
			var running sync.WaitGroup
			for range c.parallel {
				running.Go(func() {
					for range c.rounds {
						takes(w, "sync", c.took)
						time.Sleep(c.pause)
					}
				})
			}
			running.Wait()
			want := State{SlowShare: c.share}
			if c.share > 0 {
				want.Slowest = Timed{Operation{"sync", "/data"}, c.took}
			}
			if got := w.State(); got != want {
				t.Errorf("%s: %+v, want %+v", c.name, got, want)
			}
		})
	}
}

// TestEveryMethodIsTracked also fails when a new release of Pebble adds a method.
func TestEveryMethodIsTracked(t *testing.T) {
	// errorfs does not see Prefetch and Close.
	skipped := []string{"PathBase", "PathJoin", "PathDir", "Unwrap", "Fd", "Prefetch", "Close"}
	synctest.Test(t, func(t *testing.T) {
		w := New()
		var seen Timed
		inner := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			time.Sleep(time.Second)
			seen = w.Oldest()
			if op.Path == "file" && op.Kind == errorfs.OpCreate {
				return nil
			}
			return errorfs.ErrInjected
		}))
		fs := w.Wrap(inner)
		file, err := fs.Create("file", "")
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range []reflect.Value{reflect.ValueOf(&fs).Elem(), reflect.ValueOf(&file).Elem()} {
			for i := range v.NumMethod() {
				name := v.Type().Method(i).Name
				if slices.Contains(skipped, name) {
					continue
				}
				seen = Timed{}
				callWithZeros(v.Method(i))
				if seen.Took != time.Second || w.Oldest().Took != 0 {
					t.Errorf("%s.%s: %+v during the call, and %+v after it", v.Type(), name, seen, w.Oldest())
				}
			}
		}
	})
}

func callWithZeros(method reflect.Value) {
	count := method.Type().NumIn()
	if method.Type().IsVariadic() {
		count--
	}
	var args []reflect.Value
	for i := range count {
		args = append(args, reflect.Zero(method.Type().In(i)))
	}
	method.Call(args)
}

func BenchmarkReadAt(b *testing.B) {
	path := filepath.Join(b.TempDir(), "file")
	if err := os.WriteFile(path, make([]byte, 4096), 0o600); err != nil {
		b.Fatal(err)
	}
	for name, fs := range map[string]vfs.FS{"plain": vfs.Default, "tracked": New().Wrap(vfs.Default)} {
		b.Run(name, func(b *testing.B) {
			file, err := fs.Open(path)
			if err != nil {
				b.Fatal(err)
			}
			defer file.Close()
			block := make([]byte, 4096)
			for b.Loop() {
				if _, err := file.ReadAt(block, 0); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkTracking(b *testing.B) {
	w, op := New(), &Operation{}
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			w.Begin(op).End()
		}
	})
}
