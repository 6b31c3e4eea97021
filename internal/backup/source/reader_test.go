package source

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

const scanTime = 10 * time.Millisecond

// newEnv has an empty table, whose scan takes some time, and returns a request for it.
func newEnv(t *testing.T) (*Env, *protocol.Request) {
	catalog := kit.Cluster(t, kit.Members(3), 3, kit.Rows)
	view := catalog.View()
	env := &Env{
		View:       catalog.View,
		Refresh:    func(context.Context) error { return errors.New("no majority") },
		Pace:       func() float64 { return 1 },
		ClockFault: func() error { return nil },
		Scan: func(context.Context, *coordinator.ScanRequest) (*coordinator.ScanResult, error) {
			time.Sleep(scanTime)
			return &coordinator.ScanResult{}, nil
		},
	}
	return env, &protocol.Request{Cluster: view.Cluster, Catalog: view.Version.Number, Table: kit.Rows.ID}
}

func discard(*protocol.Response) {}

func TestRefusals(t *testing.T) {
	is := func(target error) func(error) bool { return func(err error) bool { return errors.Is(err, target) } }
	invalid := func(err error) bool { return errors.As(err, new(*RequestError)) }
	skewed := errors.New("skewed")
	for name, c := range map[string]struct {
		change func(*Env, *protocol.Request)
		want   func(error) bool
	}{
		"another cluster":  {func(_ *Env, q *protocol.Request) { q.Cluster = uuid.Max }, is(ErrOtherCluster)},
		"an unknown table": {func(_ *Env, q *protocol.Request) { q.Table = 99 }, is(protocol.ErrTableGone)},
		"a table that this node does not know yet": {
			func(_ *Env, q *protocol.Request) { q.Table, q.Catalog = 99, q.Catalog+1 },
			func(err error) bool { return err != nil && !errors.Is(err, protocol.ErrTableGone) },
		},
		"a malformed key":     {func(_ *Env, q *protocol.Request) { q.After = segment.Key{1} }, invalid},
		"layers out of order": {func(_ *Env, q *protocol.Request) { q.Previous = []segment.Layer{{Newest: 2}, {Newest: 1}} }, invalid},
		"an unknown level": {
			func(_ *Env, q *protocol.Request) { q.Level = "most" },
			func(err error) bool { return errors.As(err, new(*quorum.LevelError)) },
		},
		"a wrong clock": {func(env *Env, _ *protocol.Request) { env.ClockFault = func() error { return skewed } }, is(skewed)},
	} {
		env, q := newEnv(t)
		c.change(env, q)
		if err := New(*env, budgetPerPermit).Read(t.Context(), q, discard); !c.want(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEmptyTablesAreNotPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, q := newEnv(t)
		env.Pace = func() float64 { return 0 }
		began := time.Now()
		if err := New(*env, budgetPerPermit).Read(t.Context(), q, discard); err != nil || time.Since(began) != scanTime {
			t.Errorf("it took %s: %v", time.Since(began), err)
		}
	})
}

func TestReadsFollowThePace(t *testing.T) {
	for pace, want := range map[float64]time.Duration{1: 2 * scanTime, 0.25: 8 * scanTime, 0: 2 * (scanTime + maxPause)} {
		synctest.Test(t, func(t *testing.T) {
			env, q := newEnv(t)
			env.Pace = func() float64 { return pace }
			pages := 0
			env.Scan = func(context.Context, *coordinator.ScanRequest) (*coordinator.ScanResult, error) {
				time.Sleep(scanTime)
				pages++
				large := record.Row{Cells: []record.Cell{{Column: kit.Column, Timestamp: 1, Value: make([]byte, trivialBytes)}}}
				row := coordinator.EncodedRow{Suffix: kit.Rows.Suffix(pages), Fragment: large.Append(nil), Newest: 1}
				p := coordinator.Partition{Key: []byte("p"), Encoded: []coordinator.EncodedRow{row}}
				return &coordinator.ScanResult{Partitions: []coordinator.Partition{p}, More: pages < 2, End: coordinator.Position{Partition: p.Key, Suffix: row.Suffix}}, nil
			}
			r := New(*env, budgetPerPermit)
			began := time.Now()
			if err := r.Read(t.Context(), q, discard); err != nil || time.Since(began) != want {
				t.Errorf("at a pace of %g it took %s, want %s: %v", pace, time.Since(began), want, err)
			}
			if during, after := r.Active(), r.Active(); !during || after {
				t.Errorf("active: %v, and then %v", during, after)
			}
		})
	}
}

func TestPermitsFollowTheCores(t *testing.T) {
	for _, c := range []struct {
		budget      int64
		cores, want int
	}{{160 << 20, 64, 2}, {2 << 30, 2, 4}, {2 << 30, 8, 8}, {512 << 20, 32, 8}, {16 << 30, 64, 16}} {
		if got := permitsFor(c.budget, c.cores); got != c.want {
			t.Errorf("%d MiB and %d cores: %d permits, want %d", c.budget>>20, c.cores, got, c.want)
		}
	}
}

func TestPermitsFollowTheMemoryBudget(t *testing.T) {
	for budget, permits := range map[int64]int{64 << 20: 1, 160 << 20: 2, 256 << 20: 4} {
		synctest.Test(t, func(t *testing.T) {
			env, q := newEnv(t)
			r := New(*env, budget)
			results := make(chan error)
			for range permits + 1 {
				go func() {
					results <- r.Read(t.Context(), q, func(response *protocol.Response) {
						if response.Reads != permits {
							t.Errorf("the response names %d reads, want %d", response.Reads, permits)
						}
						time.Sleep(2 * permitTimeout)
					})
				}()
			}
			counts := map[error]int{}
			for range permits + 1 {
				counts[<-results]++
			}
			if counts[nil] != permits || counts[ErrBusy] != 1 {
				t.Errorf("a budget of %d MiB: %v", budget>>20, counts)
			}
			if load := r.Permits.Load(); load.Used != 0 || load.Refused != 1 {
				t.Errorf("a budget of %d MiB: the metrics show %+v", budget>>20, load)
			}
		})
	}
}

// TestDeletedRowsDoNotHoldARequest: a scan that finds nothing visible ends in time, and says where.
func TestDeletedRowsDoNotHoldARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, q := newEnv(t)
		pages := 0
		env.Scan = func(context.Context, *coordinator.ScanRequest) (*coordinator.ScanResult, error) {
			time.Sleep(readTime / 4)
			pages++
			return &coordinator.ScanResult{More: true, End: coordinator.Position{Partition: []byte("p"), Suffix: kit.Rows.Suffix(pages)}}, nil
		}
		var end segment.Position
		err := New(*env, budgetPerPermit).Read(t.Context(), q, func(r *protocol.Response) { end, _ = r.End.Parse() })
		if err != nil || fmt.Sprint(end.Suffix) != fmt.Sprint(kit.Rows.Suffix(4)) {
			t.Errorf("the segment ends at %+v: %v", end, err)
		}
	})
}

func TestSegmentsThatMayGrowNeedTwiceTheBudget(t *testing.T) {
	for budget, want := range map[int64]int64{64 << 20: 1, 160 << 20: 2, 256 << 20: 2, 2 << 30: 1} {
		env, q := newEnv(t)
		q.Previous = []segment.Layer{{Newest: 1}}
		r := New(*env, budget)
		var used int64
		err := r.Read(t.Context(), q, func(*protocol.Response) { used = r.Permits.Load().Used })
		if err != nil || used != want {
			t.Errorf("a budget of %d MiB: the read has %d permits, want %d: %v", budget>>20, used, want, err)
		}
	}
}
