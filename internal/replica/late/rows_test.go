package late

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

const second = 1_000_000

// written is a write whose timestamp and ingest time are some seconds.
func written(at, ingested int64, ttl uint32) record.Row {
	live := record.Live(at*second, 0, 0)
	if ttl > 0 {
		live = record.Live(at*second, ttl, at+int64(ttl))
	}
	data := record.Cell{Column: schema.EventsData, Timestamp: live.Timestamp, TTL: live.TTL, Expiry: live.Expiry, Value: []byte{byte(at)}}
	return record.Row{Liveness: live, Cells: []record.Cell{record.PlaceCell(nil, ingested*second, live), data}}
}

func restricted(at, ingested int64) record.Row {
	row := written(at, ingested, 0)
	row.Cells = append(row.Cells, record.RestrictedCell(at*second))
	return row
}

func TestOnlyTheWinnersIngestTimesTakeOver(t *testing.T) {
	for name, c := range map[string]struct {
		writes   []record.Row
		ingested hlc.Timestamp // of the winner
		received bool          // the write of second 10
	}{
		"a rewrite":                         {[]record.Row{restricted(10, 10), restricted(10, 30)}, 30, true},
		"a rewrite alone":                   {[]record.Row{written(10, 30, 0)}, 30, true},
		"a rewrite of an older write alone": {[]record.Row{written(5, 30, 0)}, 30, false},
		"an earlier version that hides it":  {[]record.Row{restricted(5, 5), restricted(10, 10)}, 5, false},
		"an overwrite":                      {[]record.Row{written(20, 20, 0)}, 20, true},
		"a later version alone":             {[]record.Row{restricted(20, 20)}, 20, false},
		"a later version":                   {[]record.Row{restricted(10, 10), restricted(20, 20)}, 10, true},
		"a version after a write":           {[]record.Row{written(5, 5, 0), restricted(20, 20)}, 5, false},
		"a rewrite of an overwritten row":   {[]record.Row{written(10, 10, 0), written(5, 30, 0)}, 10, true},
		"a version after an expiry":         {[]record.Row{written(5, 5, 1), restricted(10, 10)}, 10, true},
	} {
		var row record.Row
		for i := range c.writes {
			record.MergeRow(&row, &c.writes[i])
		}
		exists := keepSurvivor(&row, record.NoShadow)
		if ingested, received := winnerIngested(&row), hasReceived(&row, 10*second, 10*second); !exists || ingested != c.ingested*second || received != c.received {
			t.Errorf("%s: exists %t, ingested at %d, received %t", name, exists, ingested, received)
		}
	}
}
