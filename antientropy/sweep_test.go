package antientropy

import (
	"encoding/binary"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// neighbors returns partitions whose heads are in one leaf.
func neighbors(count int) (names []string) {
	leaf, _ := record.LeafOf(kit.Days.HeadKey("0"))
	first, last := leaf.Tokens()
	for i := 0; len(names) < count; i++ {
		name := fmt.Sprint(i)
		if tok := token.Of([]byte(name)); first <= tok && tok <= last {
			names = append(names, name)
		}
	}
	return names
}

// TestSweepOfSharedPacks: the tombstones are behind the horizon when they arrive, so the sweep alone
// must remove their rows before it drops them. A row that it misses would be visible again.
func TestSweepOfSharedPacks(t *testing.T) {
	long(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, func(cfg *Config) {
			cfg.Purge.Lag, cfg.Purge.Every, cfg.Purge.Pace = 30*time.Second, 20*time.Second, 30*time.Second
		})
		n, shape := c.nodes[0], kit.Days.Shape()
		if err := n.engine.Format.KeepSynopses(nil); err != nil {
			t.Fatal(err)
		}
		suffixOf := func(row int) []byte { // 96 rows in a window
			at := kit.Day(1).Add(time.Duration(row) * 15 * time.Minute)
			suffix, _ := shape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(at.UnixMilli())))
			return suffix
		}
		var heads [][]byte
		for p, name := range neighbors(3 * sweptAtOnce) {
			var rows [][]byte
			for row := range 150 {
				text := "text"
				if p == 1 && row == 7 { // it stays an ordinary key
					text = strings.Repeat("x", bulk.Threshold+1)
				}
				key, _ := shape.AppendRowKey(nil, token.Of([]byte(name)), []byte(name), suffixOf(row))
				rows = append(rows, record.AppendEntry(nil, key, kit.Fragment(int64(1+row%20), text)))
			}
			n.apply(t, rows...)
			if p%4 != 0 {
				before := record.RangeTombstone{End: suffixOf(90 + p), Deletion: record.Deletion{Timestamp: 19, Seconds: 1}}
				heads = append(heads, kit.Days.HeadEntry(name, record.Head{Ranges: []record.RangeTombstone{before}}))
			}
		}
		c.run(t, 4*time.Minute)
		id := rangeOf("0")
		if n.ae.Horizon(id) == 0 {
			t.Fatal("there is no horizon yet")
		}
		n.apply(t, heads...)
		want := n.visible(t, id)
		c.run(t, 2*time.Minute)
		if got, stored := n.visible(t, id), n.stored(t, id); !maps.Equal(got, want) || len(stored) != len(want) {
			t.Errorf("%d rows are visible and %d keys stored, want %d", len(got), len(stored), len(want))
		}
	})
}
