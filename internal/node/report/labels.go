package report

import (
	"bytes"
	"hash/maphash"
	"net/url"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/storage"
)

// The limits of a count of labels, which keep it within about 0.3 s and 10 MB.
const (
	labelEntriesMax = 200_000 // of the index of names
	labelPairsMax   = 300_000 // of one tenant
)

// labels is countLabels, or its last result if the disk holds it up.
func (r *Reporter) labels() doctor.Label {
	label, _, _ := r.env.Labels.Get(func() (doctor.Label, error) { return r.countLabels(), nil })
	return label
}

// countLabels reads only this node's index of names, and no rows. So it also counts erased streams
// until the index is tidied. The result is a lower bound, which an error only makes lower.
func (r *Reporter) countLabels() doctor.Label {
	view := r.env.View()
	if view == nil || view.Builtin(schema.EventsTable) == nil {
		return doctor.Label{}
	}
	events := view.Builtin(schema.EventsTable)
	lower, upper := names.Bounds(events.ID, []byte(labelset.Root), nil)
	cursor, err := r.env.Engine.Cursor(lower, upper)
	if err != nil {
		return doctor.Label{}
	}
	defer func() { _ = cursor.Close() }() // a listing reports damage of the index
	// The window of a day ago counts too, so that a finding does not end whenever a window does.
	recent, _ := events.Shape.WindowAt(r.env.Physical().Add(-24 * time.Hour)) // with an absurd clock, all windows count
	var entry names.Entry
	census := labelCensus{seed: maphash.MakeSeed()}
	found := cursor.Seek(lower)
	for n := 0; found && n < labelEntriesMax && entry.Parse(cursor.Key()) == nil; n++ {
		if entry.Window < recent || census.add(entry.Name) {
			found = nextName(cursor, &entry) // a name's first entry has its newest window
			continue
		}
		_, nextTenant := names.Bounds(events.ID, census.prefix, nil)
		found = cursor.Seek(nextTenant)
	}
	return census.most
}

// nextName moves past the other windows of an entry's name.
func nextName(cursor *storage.Cursor, entry *names.Entry) bool {
	beyond := names.AppendBeyond(nil, entry.Table, entry.Name)
	return cursor.Next() && (bytes.Compare(cursor.Key(), beyond) >= 0 || cursor.Seek(beyond))
}

// labelCensus counts the values of labels, one tenant after the other.
type labelCensus struct {
	seed maphash.Seed
	most doctor.Label

	// The current tenant.
	prefix []byte
	tenant string
	pairs  map[uint64]struct{} // hashes of a name and a value
	counts map[string]*int

	labels []labelset.RawLabel
}

// add takes names in order, and reports whether the tenant's further streams are worth counting.
func (c *labelCensus) add(name []byte) bool {
	var isSet bool
	c.labels, isSet = labelset.AppendLabels(c.labels[:0], name)
	if !isSet {
		return true
	}
	if c.prefix == nil || !bytes.HasPrefix(name, c.prefix) {
		c.begin(name)
	}
	excessive := false
	for _, l := range c.labels {
		pair := maphash.Comparable(c.seed, [2]uint64{maphash.Bytes(c.seed, l.Name), maphash.Bytes(c.seed, l.Value)})
		if _, seen := c.pairs[pair]; seen {
			continue
		}
		c.pairs[pair] = struct{}{}
		count := c.counts[string(l.Name)]
		if count == nil {
			count = new(int)
			c.counts[string(l.Name)] = count
		}
		*count++
		if *count > c.most.Values {
			c.most = doctor.Label{Tenant: c.tenant, Name: string(l.Name), Values: *count}
		}
		excessive = excessive || *count >= doctor.LabelValuesMax
	}
	return !excessive && len(c.pairs) < labelPairsMax
}

func (c *labelCensus) begin(name []byte) {
	segment, _, _ := bytes.Cut(name[len(labelset.Root):], []byte("/"))
	c.prefix = bytes.Clone(name[:len(labelset.Root)+len(segment)+len("/")])
	c.tenant, _ = url.PathUnescape(string(segment)) // only a name that no push makes can fail
	c.pairs, c.counts = map[uint64]struct{}{}, map[string]*int{}
}
