package tablemetrics

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
)

// Set holds the metrics of all tables of a node. It is a prometheus.Collector.
type Set struct {
	// Reads and Writes give the hottest partition of each table, unless they are nil. Set them before
	// the Set is registered.
	Reads, Writes *hotspot.Sampler

	limit     int
	view      func() *schema.View
	diskBytes DiskBytes
	other     *Table

	rebuild sync.Mutex // held while the next index is built
	index   atomic.Pointer[index]
}

// DiskBytes estimates how much of this node's disk each of the given tables uses.
type DiskBytes func(ids []uint32) (map[uint32]uint64, error)

// index assigns the tables of one view to their series. It is immutable.
type index struct {
	view    *schema.View
	byID    map[uint32]*Table // every online table
	byName  map[name]*Table
	offline []uint32
}

type name struct{ keyspace, table string }

// otherName labels the sum of the tables over the limit. It is not a valid CQL name.
var otherName = name{"(other)", "(other)"}

// New returns a Set in which at most limit tables have their own series. view returns nil until
// the node is a member.
func New(limit int, view func() *schema.View, diskBytes DiskBytes) *Set {
	s := &Set{limit: limit, view: view, diskBytes: diskBytes, other: &Table{}}
	s.index.Store(&index{})
	return s
}

// Table returns where requests to a table are recorded. It returns nil if the table is not online,
// or if s is nil.
func (s *Set) Table(id uint32) *Table {
	if s == nil {
		return nil
	}
	return s.current().byID[id]
}

// current returns the index of the current view.
func (s *Set) current() *index {
	if x := s.index.Load(); x.view == s.view() {
		return x
	}
	s.rebuild.Lock()
	defer s.rebuild.Unlock()
	// Read the view again under the lock, so that a slow caller cannot install an older one.
	view := s.view()
	x := s.index.Load()
	if x.view != view {
		x = s.next(x, view)
		s.index.Store(x)
	}
	return x
}

// next builds the index of a view. Tables keep their counts while they keep their name, and stay
// on one side of the limit.
func (s *Set) next(previous *index, view *schema.View) *index {
	x := &index{view: view, byID: map[uint32]*Table{}, byName: map[name]*Table{}}
	var online []*schema.TableView
	for _, t := range view.Tables() {
		if t.Offline != nil {
			x.offline = append(x.offline, t.ID)
		} else {
			online = append(online, t)
		}
	}
	// TRUNCATE gives a table a new id, which must not cost it its label.
	slices.SortFunc(online, func(a, b *schema.TableView) int { return cmp.Compare(a.Identity(), b.Identity()) })
	for i, t := range online {
		var sum *Table
		if i >= s.limit {
			sum = s.other
		}
		n := name{t.Keyspace, t.Name}
		table := previous.byName[n]
		if table == nil || table.sum != sum {
			table = &Table{sum: sum}
		}
		x.byName[n] = table
		x.byID[t.ID] = table
	}
	return x
}
