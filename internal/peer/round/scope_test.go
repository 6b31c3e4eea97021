package round

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

func TestLinesBetweenHasExactlyItsTimes(t *testing.T) {
	r, base := newRandom(1), at(0).UnixNano()
	for range 100_000 {
		tick := time.Unix(0, base+r.Int64N(300))
		id := []event.ID{event.LineID(tick, r.Uint32(), r.Uint32()), event.LineID(tick, r.Uint32N(100)<<25, r.Uint32()), event.FirstID(tick), event.LastID(tick)}[r.IntN(4)]
		from, to := base+r.Int64N(300), base+r.Int64N(300)
		exact := id.Time().UnixNano() + labelset.Nanoseconds(id)
		if has := !LinesBetween(from, to).From(id).Through(id).Empty(); has != (from <= exact && exact < to) {
			t.Fatalf("%s lies at %d, and [%d, %d) has it: %v", id, exact, from, to, has)
		}
	}
}
