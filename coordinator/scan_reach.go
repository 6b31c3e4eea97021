package coordinator

import (
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// A page ends where the first node's response does, and what others have read beyond is read in
// vain. So a round asks about no more ranges than are likely to fill the page, and the nodes
// share its limit. A wrong guess costs a round, never a row.

// density is what a round has found in a stretch of tokens.
type density struct {
	table  uint32
	tokens float64 // 0: nothing is known
	cost   wire.ScanCost
}

// growth is how many times as far as the last one a round goes at most.
const growth = 16

// reach returns up to which range a round asks that begins at a token and has a limit.
func (d *density) reach(first token.Token, limit wire.ScanCost) token.RangeID {
	const perRange = 1 << (64 - token.RangeBits)
	if d.tokens == 0 {
		return token.Ranges - 1
	}
	tokens := growth * max(d.tokens, perRange)
	for _, of := range [...][2]int{{limit.Rows, d.cost.Rows}, {limit.Bytes, d.cost.Bytes}, {limit.Looks, d.cost.Looks}} {
		if wanted, found := float64(of[0]), float64(of[1]); found > 0 {
			tokens = min(tokens, d.tokens*(1.1*wanted+2)/found) // a little more saves a round for the last rows
		}
	}
	whole := min((float64(first.Ordinal())+tokens)/perRange, token.Ranges)
	return max(first.Range()+1, token.RangeID(whole)) - 1
}

// portion is the limit of a node that is asked about some of a round's ranges. It has room for
// chance, and for a small table that is all on one node.
func portion(limit wire.ScanCost, ranges, of int) wire.ScanCost {
	part := func(whole, least int) int {
		return min(whole, int(1.5*float64(whole)*float64(ranges)/float64(of))+least)
	}
	return wire.ScanCost{Rows: part(limit.Rows, 16), Bytes: part(limit.Bytes, 16<<10), Looks: part(limit.Looks, 64)}
}

// densities carry what a page has found over to the next one, of some tables.
type densities [64]atomic.Pointer[density]

func (all *densities) keep(d density) { all[int(d.table)%len(all)].Store(&d) }

func (all *densities) of(table uint32) density {
	if d := all[int(table)%len(all)].Load(); d != nil && d.table == table {
		return *d
	}
	return density{}
}

// scanLatencies are how long the slowest responses to scans took lately, by table; some tables share one.
// A percentile as that of reads would not do: one scan is a thousand times another's work.
type scanLatencies [64]atomic.Int64

func (all *scanLatencies) note(table uint32, took time.Duration) {
	all[int(table)%len(all)].Store(int64(max(took, all.of(table)/16*15)))
}

func (all *scanLatencies) of(table uint32) time.Duration {
	return time.Duration(all[int(table)%len(all)].Load())
}
