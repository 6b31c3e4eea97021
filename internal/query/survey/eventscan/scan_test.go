package eventscan

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// oneRow is a store with the fragments of one event.
type oneRow struct {
	fragments [][]byte
	shadow    int64
}

func (r oneRow) SearchStored(_ context.Context, q *storage.SearchRequest, v storage.SearchVisitor) ([]byte, time.Duration, error) {
	id, stream := event.FirstID(kit.Day(1)), []byte("s")
	suffix, _ := q.Shape.AppendSuffix(nil, id[:])
	key, _ := q.Shape.AppendRowKey(nil, token.Of(stream), stream, suffix)
	var merger record.Merger
	merger.Reset(record.SpaceWindows)
	for _, fragment := range r.fragments {
		merger.Add(fragment)
	}
	merged := merger.Finish(nil)
	for _, fragment := range r.fragments {
		if err := q.OnFragment(key, fragment, merged); err != nil {
			return nil, 0, err
		}
	}
	return nil, 0, v.Row(key, merged, r.shadow)
}

func version(live record.Liveness, ingested int64, data string) []byte {
	row := record.Row{Liveness: live, Cells: []record.Cell{
		record.PlaceCell(nil, ingested, live),
		{Column: schema.EventsData, Timestamp: live.Timestamp, TTL: live.TTL, Expiry: live.Expiry, Value: []byte(data)},
	}}
	return row.Append(nil)
}

func restricted(at int64, data string) []byte {
	row := record.Row{Liveness: record.Live(at, 0, 0)}
	row.Cells = []record.Cell{record.PlaceCell(nil, at, row.Liveness), {Column: schema.EventsData, Timestamp: at, Value: []byte(data)}, record.RestrictedCell(at)}
	return row.Append(nil)
}

func TestScanTellsMatchesFromOldVersions(t *testing.T) {
	table := kit.Cluster(t, kit.Members(1), 1).View().Builtin(schema.EventsTable)
	written := func(at int64, data string) []byte { return version(record.Live(at, 0, 0), at, data) }
	leak := written(10, `"hunter2"`)
	tombstone := (&record.Row{Deletion: record.Deletion{Timestamp: 10, Seconds: 1}}).Append(nil)
	expired := version(record.Live(10, 1, 2), 10, `"hunter2"`)
	const later = 5_000_000 // than the expiry
	for name, c := range map[string]struct {
		fragments [][]byte
		shadow    int64
		written   int64 // 0: no match
		obsolete  int
	}{
		"another text":     {fragments: [][]byte{written(10, `"hunter3"`)}},
		"a match":          {fragments: [][]byte{leak}, written: 10},
		"an escape":        {fragments: [][]byte{written(10, `"hunter\u0032"`)}, written: 10},
		"a nested escape":  {fragments: [][]byte{written(10, `"{\"a\":\"hunter\\u0032\"}"`)}, written: 10},
		"a retry":          {fragments: [][]byte{leak, written(20, `"hunter2"`)}, written: 20},
		"a late arrival":   {fragments: [][]byte{version(record.Live(10, 0, 0), 30, `"hunter2"`)}, written: 10},
		"before 1970":      {fragments: [][]byte{version(record.Live(-5, 0, 0), 30, `"hunter2"`)}, shadow: record.NoShadow, written: 1},
		"expired":          {fragments: [][]byte{version(record.Live(10, 1, 2), 10, `"hunter2"`)}, written: 10},
		"overwritten":      {fragments: [][]byte{leak, written(20, `"redacted"`)}, obsolete: 1},
		"deleted":          {fragments: [][]byte{leak, leak, tombstone}, obsolete: 1},
		"a deleted stream": {fragments: [][]byte{leak}, shadow: 10, obsolete: 1},
		"only a tombstone": {fragments: [][]byte{tombstone}},

		"another text after an expiry": {fragments: [][]byte{expired, restricted(20, `"void"`), restricted(later, `"kept"`)}, written: 20, obsolete: 1},
		"a match after an expiry":      {fragments: [][]byte{expired, restricted(later, `"hunter2"`)}, written: later},
	} {
		scanner, err := New(t.Context(), oneRow{c.fragments, c.shadow}, `@3 {stream="s"} |= "hunter2"`, event.MinTime, event.MaxTime)
		if err != nil {
			t.Fatal(err)
		}
		scanner.FindObsolete = true
		part, err := scanner.Scan(t.Context(), table, nil)
		first := append(part.Matches, Match{})[0]
		if err != nil || first.Written != c.written || len(part.Obsolete) != c.obsolete {
			t.Errorf("%s: %+v, %v", name, part, err)
		}
	}
}

func TestInvalidProgramIsNotQuoted(t *testing.T) {
	_, err := New(t.Context(), oneRow{}, `{stream="s"} |~ "(hunter2"`, event.MinTime, event.MaxTime)
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("the error is %v", err)
	}
}

func TestPositionsHideTheirKeys(t *testing.T) {
	first, _ := NewCipher()
	restarted, _ := NewCipher()
	key := []byte("another tenant's stream")
	encrypted := first.Encrypt(Position{Table: 7, Key: key})
	if p := first.Decrypt(encrypted); p.Table != 7 || !bytes.Equal(p.Key, key) || bytes.Contains(encrypted, key) {
		t.Errorf("%q is read as %+v", encrypted, p)
	}
	for _, p := range []Position{restarted.Decrypt(encrypted), first.Decrypt(encrypted[:5]), first.Decrypt(nil)} {
		if p.Table != 0 || p.Key != nil {
			t.Errorf("a foreign position is read as %+v", p)
		}
	}
}
