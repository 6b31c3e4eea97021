package fitness

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// slowStore takes some time for each write.
type slowStore struct {
	sync  time.Duration
	value []byte
}

func (s *slowStore) Get(string) ([]byte, bool, error) { return s.value, s.value != nil, nil }

func (s *slowStore) Set(_ string, value []byte) error {
	time.Sleep(s.sync)
	s.value = value
	return nil
}

func noHold() error { return nil }

func TestCeilingReportsADiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock, store := hlc.New(time.Now, 0, 5*time.Second), &slowStore{}
		c := NewCeiling(clock, store, "/data", noHold)
		// reserve returns what Stalled says just before a sync of that length ends, and just after.
		reserve := func(sync time.Duration) (during, after error) {
			store.sync = sync
			asked := make(chan error, 1)
			time.AfterFunc(sync-time.Millisecond, func() { asked <- c.Stalled() })
			if _, err := c.Reserve(t.Context()); err != nil {
				t.Fatal(err)
			}
			return <-asked, c.Stalled()
		}

		if during, after := reserve(stalledAfter - 100*time.Millisecond); during != nil || after != nil {
			t.Errorf("a slow disk: %v, then %v", during, after)
		}
		during, after := reserve(time.Minute)
		if !errors.Is(during, hlc.ErrCeiling) || !strings.Contains(during.Error(), "/data") {
			t.Errorf("a disk that hangs: %v", during)
		}
		if refusal := wire.VerdictFor(wire.Overloaded, during); refusal.Reason != wire.ReasonDiskHangs {
			t.Errorf("the refusal lacks its reason: %+v", refusal)
		}
		if after == nil {
			t.Error("the stored ceiling is a minute old, and yet the node is not stalled")
		}
		if _, after := reserve(10 * time.Millisecond); after != nil {
			t.Errorf("a disk that has recovered: %v", after)
		}
		if stored, err := StoredCeiling(store); err != nil || stored != clock.Ceiling() {
			t.Errorf("stored %d, but the clock may reach %d: %v", stored, clock.Ceiling(), err)
		}
	})
}

func TestASlowSyncBelowTheCeilingStallsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := hlc.New(time.Now, 0, 20*time.Second)
		clock.Raise(hlc.FromTime(time.Now().Add(4 * time.Second)))
		c := NewCeiling(clock, &slowStore{sync: 3 * time.Second}, "/data", noHold)
		time.AfterFunc(2500*time.Millisecond, func() {
			if err := c.Stalled(); err != nil {
				t.Error(err)
			}
		})
		if _, err := c.Reserve(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

// A corrected clock leaves such a ceiling.
func TestACeilingFarAheadHidesNoHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock, store := hlc.New(time.Now, 0, 5*time.Second), &slowStore{}
		farAhead := hlc.FromTime(time.Now().Add(40 * hlc.Day))
		clock.Raise(farAhead)
		c := NewCeiling(clock, store, "/data", noHold)
		reserve := func(sync time.Duration) {
			store.sync = sync
			if _, err := c.Reserve(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		reserve(0)
		store.value = nil
		if reserve(0); store.value != nil {
			t.Error("the ceiling is stored again without a pause")
		}

		time.Sleep(clock.ReserveAhead())
		asked := make(chan error, 1)
		time.AfterFunc(5*time.Second, func() { asked <- c.Stalled() })
		reserve(time.Minute)
		if during, after := <-asked, c.Stalled(); during == nil || after == nil {
			t.Errorf("a disk that hangs: %v, then %v", during, after)
		}
		if reserve(10 * time.Millisecond); c.Stalled() != nil {
			t.Errorf("a disk that has recovered: %v", c.Stalled())
		}
		if stored, err := StoredCeiling(store); err != nil || stored != farAhead {
			t.Errorf("stored %d, want %d: %v", stored, farAhead, err)
		}
	})
}
