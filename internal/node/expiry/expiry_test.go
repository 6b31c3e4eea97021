package expiry

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

func TestTombstonesPrecedeEveryFitClock(t *testing.T) {
	const skew = 5 * time.Second
	peers := time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	for ahead, want := range map[time.Duration]error{0: nil, skew: nil, time.Hour: errUnconfirmed} {
		e := Expirer{view: kit.Cluster(t, kit.Members(3), 3).View()}
		e.env = Env{MaxSkew: skew, Stamps: func() (own, shared time.Time) { return peers.Add(ahead), peers }}
		stamp, err := e.timestamp()
		if !errors.Is(err, want) || stamp.Time().After(peers.Add(-2*skew)) {
			t.Errorf("a clock that is %s ahead stamps %s: %v", ahead, stamp.Time(), err)
		}
	}
}

// index has sorted names. Each is in a future window, and unless it ends in "new" also in two old ones.
type index []string

func (x index) Visit(_ uint32, prefix, after []byte, visit func([]byte, uint32) bool) error {
	for _, name := range x {
		for _, window := range []uint32{math.MaxUint32, 2, 1} {
			listed := window == math.MaxUint32 || !strings.HasSuffix(name, "new")
			if listed && strings.HasPrefix(name, string(prefix)) && name > string(after) && !visit([]byte(name), window) {
				return nil
			}
		}
	}
	return nil
}

func (index) WithRowsBefore(_ context.Context, _ *schema.TableView, partitions [][]byte, _ []byte) ([][]byte, error) {
	return partitions, nil
}

func TestRoundFindsEachStreamOnceOverManyPages(t *testing.T) {
	want := []string{"a/"}
	for i := range 2 * pageBytes / 1000 {
		want = append(want, fmt.Sprintf("a/%01000d", i))
	}
	want = append(want, "a/x/y")
	names := append(index{"a", "a/new", "a/x/1", "b"}, want...)
	slices.Sort(names)
	table := schema.Builtin(1, "dc").Tables[0]
	table.StreamRules = schema.StreamRules{{Prefix: "a/", Days: 1, Cutoff: 1e9}, {Prefix: "a/x/"}, {Prefix: "a/x/y", Days: 1, Cutoff: 1e9}}
	r := round{replica: names, names: names, table: &schema.TableView{Table: table, Shape: table.Shape()}, ranges: token.AllRanges()}
	var got []string
	for {
		streams, more, err := r.next(t.Context())
		if err != nil || len(streams) > batchStreams || len(r.page) > pageBytes/1000 {
			t.Fatalf("a batch of %d, from a page of %d: %v", len(streams), len(r.page), err)
		}
		if !more {
			break
		}
		for _, name := range streams {
			got = append(got, string(name))
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("found %d streams, want %d", len(got), len(want))
	}
}
