package tail

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/recheck"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// sortedPagesMin is how many pages a sorting by id reads before it ends at a time window. The last
	// page reaches into the next window, and is read again.
	sortedPagesMin = 4
	// cutRunsMin is how many sorted runs must have fitted on the disk, for a window to be sorted in pieces.
	cutRunsMin = 16
)

var (
	errSourceChanged = errors.New("tail: the table of events has changed")
	errSorting       = errors.New("cannot sort events in a temporary file")
)

// sortSpec says which events a sorting takes, and how.
type sortSpec struct {
	order order
	epoch epoch
	kind  string // of the events; empty: any
	// whole makes a page wait for all ranges. Otherwise a range that stalls drops out.
	whole bool
}

// extent is what a sorting covers. It is replaced, and never changed.
type extent struct {
	ranges    token.Set
	standing  standing      // the ranges that have dropped out
	to        hlc.Timestamp // the end of the slice; 0: the first page will tell
	until     []byte        // the sort key before which it ends; nil: at the end of the slice
	complete  bool          // all pages are read
	took      time.Duration // to read them
	pageBytes int           // limits the next one
	runBytes  int           // is the most that the sorter holds in memory
}

func (e *extent) excludes(key []byte) bool { return e.until != nil && bytes.Compare(key, e.until) >= 0 }

// sorting reads a slice in the order of its keys, and returns it in another order. Keys begin with their
// time window, so a sorting by id takes only a few windows, and the next one goes on from there.
type sorting struct {
	sortSpec
	t      *Tailer
	table  *schema.TableView
	first  coordinator.ChangesRequest // of its first page
	from   []byte                     // the sort key after which it begins; nil: at the slice's start
	memory int
	origin recheck.Origin
	extent atomic.Pointer[extent]

	// Until the extent is complete, only one goroutine at a time may use these.
	next       coordinator.ChangesRequest
	sorter     *extsort.Sorter
	endsOnDisk bool // the last page flushes the sorter
	pagesRead  int
	records    int
	key, value []byte
	places     []int64
}

// newSorting must be followed by close. A request by id must have its To.
func (t *Tailer) newSorting(spec sortSpec, table *schema.TableView, q *coordinator.ChangesRequest, from []byte, memory int) *sorting {
	s := &sorting{sortSpec: spec, t: t, table: table, first: *q, from: from, memory: memory, origin: t.checker.Begin()}
	s.restart(&extent{ranges: q.Ranges, to: q.To, pageBytes: q.MaxBytes})
	return s
}

func (s *sorting) restart(e *extent) {
	s.next = s.first
	s.sorter = s.t.env.Space.NewSorter(s.memory, bytes.Compare)
	s.pagesRead, s.records = 0, 0
	e.runBytes = s.memory
	s.extent.Store(e)
}

func (s *sorting) close() { s.sorter.Close() }

// readPage adds the next page. If that is of no use, it returns the page, and can be called again.
// After errSorting, the sorting can only be closed.
func (s *sorting) readPage(ctx context.Context) (useless *coordinator.ChangesPage, err error) {
	e := *s.extent.Load()
	s.next.Ranges, s.next.To = e.ranges, e.to
	s.next.MaxBytes = e.pageBytes
	began := time.Now()
	page, epoch, err := s.t.fetch(ctx, &s.next)
	switch {
	case err != nil:
		return nil, err
	case epoch != s.epoch:
		return nil, errSourceChanged
	case page.Mark <= s.next.After, s.order == byID && page.Mark < e.to, s.whole && len(page.Standing) > 0:
		return page, nil
	}
	e.pageBytes = s.t.nextPageBytes(e.pageBytes, page, time.Since(began))
	s.pagesRead++
	s.extend(&e, page)
	err = s.add(page.Rows, &e)
	if err == nil && e.complete && s.endsOnDisk {
		err = s.sorter.Flush()
	}
	if err != nil {
		return nil, s.cut(err)
	}
	s.next.From = page.Next
	e.took += time.Since(began)
	e.runBytes = s.sorter.RunBytes()
	s.extent.Store(&e)
	return nil, nil
}

// extend notes what a page has changed of an extent.
func (s *sorting) extend(e *extent, page *coordinator.ChangesPage) {
	if len(page.Standing) > 0 {
		all := standing{}
		maps.Copy(all, e.standing)
		maps.Copy(all, page.Standing)
		e.standing, e.ranges = all, e.ranges.Without(all.ranges())
	}
	e.to = page.Mark
	e.complete = page.Next == nil || e.ranges.Empty()
	if s.order == byIngest {
		e.until = ingestKey(nil, e.to+1) // earlier pages may have had a later mark
		return
	}
	if e.complete || s.pagesRead < sortedPagesMin {
		return
	}
	last, _ := record.KeyWindow(s.next.From.Key)
	if next, _ := record.KeyWindow(page.Next.Key); next > last {
		e.complete = true
		boundary := rows.EventSuffix(s.table, event.FirstID(s.table.Shape.WindowStart(next)))
		if !e.excludes(boundary) {
			e.until = boundary
		}
	}
}

// cut begins a sorting by id again with the earlier half of its ids, if the disk had no space for all.
func (s *sorting) cut(cause error) error {
	failure := fmt.Errorf("%w: %w", errSorting, cause)
	if s.order != byID || !errors.Is(cause, extsort.ErrNoSpace) || s.sorter.Bytes() < int64(cutRunsMin*s.memory) {
		return failure
	}
	e, middle := *s.extent.Load(), s.sorter.KeyAt(s.sorter.Bytes()/2)
	e.until = middle[:min(len(middle), s.suffixBytes())]
	if bytes.Compare(e.until, s.from) <= 0 { // half of the events have one id
		return failure
	}
	s.close()
	s.restart(&e)
	return nil
}

func (s *sorting) suffixBytes() int {
	return len(rows.EventSuffix(s.table, event.FirstID(event.MinTime)))
}

func ingestKey(dst []byte, t hlc.Timestamp) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(t))
}

// add gives the sorter the rows of a page. By ingest time, an event has a record for each of its writes,
// since a cursor may lie between any two of them.
func (s *sorting) add(changed []coordinator.Changed, covered *extent) error {
	for i := range changed {
		c := &changed[i]
		e, err := entryOf(s.table, c)
		if err != nil {
			return err
		}
		if s.kind != "" && s.kind != string(e.kind) {
			continue
		}
		row := record.Key{Partition: c.Partition, Suffix: c.Row.Suffix}
		if s.order == byID {
			s.key = appendIDKey(s.key[:0], &row)
			if bytes.Compare(s.key, s.from) > 0 && !covered.excludes(s.key) {
				err = s.addRecord(&e)
			}
		} else {
			s.places = c.Row.Row.AppendPlaces(s.places[:0], int64(s.next.After), int64(covered.to))
			for k := 0; k < len(s.places) && err == nil; k++ {
				e.place = hlc.Timestamp(s.places[k])
				s.key = appendIDKey(ingestKey(s.key[:0], e.place), &row)
				err = s.addRecord(&e)
				e.previous = e.place
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *sorting) addRecord(e *entry) error {
	s.records++
	s.value = e.append(s.value[:0])
	return s.sorter.Add(s.key, s.value)
}
