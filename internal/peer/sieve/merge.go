package sieve

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// Found is what one replica has answered of one range.
type Found struct {
	*wire.ScanPart      // nil: nothing
	Open           bool // there may be more after it
}

// In looks up a range in an answer.
func In(a *wire.ScanAnswer, id token.RangeID) Found {
	f := Found{Open: a.Open.Has(id)}
	if i, ok := slices.BinarySearchFunc(a.Parts, id, func(p wire.ScanPart, id token.RangeID) int { return cmp.Compare(p.Range, id) }); ok {
		f.ScanPart = &a.Parts[i]
	}
	return f
}

// Equal reports whether two replicas have walked the same, and equally far.
func (f Found) Equal(o Found) bool {
	if f.ScanPart == nil || o.ScanPart == nil {
		return f == o
	}
	return f.Open == o.Open && f.Digest == o.Digest && Compare(&f.End, &o.End) == 0
}

// Lack hears of a merged row or head that the i-th replica does not have as it is. It may keep both.
type Lack func(i int, key, fragment []byte)

// Merge merges raw parts of one range, as far as all of them reach, and sifts that as a replica
// would for the request, if it were not raw. The errors are those of Sift.
func Merge(ctx context.Context, t *schema.TableView, q wire.ScanRequest, raw []Found, lack Lack) (Found, error) {
	m := &merge{shape: &t.Shape, sources: make([]merged, len(raw)), lack: lack, canon: record.Canon{Now: q.Now}}
	for i, f := range raw {
		if f.ScanPart == nil && f.Open {
			return f, nil
		}
		if f.ScanPart != nil {
			m.sources[i].Entries = Read(f.ScanPart)
		}
		if f.Open && (m.until == nil || Compare(&f.End, m.until) < 0) {
			m.until = &f.End
		}
	}
	q.Raw, q.Digest, q.Ranges, q.Data, q.Limit.Looks = false, false, token.AllRanges(), token.AllRanges(), math.MaxInt
	q.Indexed = 0
	s := New(t, &q, q.Limit)
	s.until = m.until
	m.fail(s.Sift(ctx, m))
	for i := range m.sources {
		m.fail(m.sources[i].Err)
	}
	f := Found{Open: m.until != nil || s.Stopped()}
	if len(s.Answer.Parts) > 0 {
		f.ScanPart = &s.Answer.Parts[0]
	}
	return f, m.err
}

// merge is the Source of what several replicas have stored.
type merge struct {
	shape   *record.Shape
	sources []merged
	until   *wire.ScanPosition // beyond it some replica has not told what it has; nil: all have
	lack    Lack
	err     error

	token           token.Token
	partition, head []byte // at hand
	decoded         record.Head
	canon           record.Canon
	merger          record.Merger
}

type merged struct {
	Entries
	own []byte // its fragment of the head or row at hand; empty: none
}

func (m *merge) fail(err error) {
	if m.err == nil {
		m.err = err
	}
}

// NextPartition implements Source.
func (m *merge) NextPartition() bool {
	for i := range m.sources {
		for s := &m.sources[i]; s.Kind == Row; {
			s.Next()
		}
	}
	key, ok := m.pop(Partition, comparePartitions)
	if !ok || m.until != nil && comparePartitions(key, m.until.Partition) > 0 {
		return false
	}
	head, differ := m.join(record.SpaceHeads)
	m.token, m.partition, m.head, m.decoded = token.Of(key), key, head, record.Head{}
	if m.fail(record.CheckPartition(key)); differ {
		m.compare(m.shape.AppendHeadKey(nil, m.token, key), head, m.canon.Head)
	}
	if m.fail(m.canon.SetHead(head)); len(head) > 0 {
		m.fail(record.DecodeHead(head, &m.decoded))
	}
	return m.err == nil
}

// Partition implements Source.
func (m *merge) Partition() (t token.Token, key, head []byte, windows int) {
	return m.token, m.partition, m.head, 1
}

// NextRow implements Source. The replicas have left out what is before from.
func (m *merge) NextRow([]byte) (suffix, fragment []byte, ok bool) {
	suffix, ok = m.pop(Row, bytes.Compare)
	if !ok || m.until != nil && Compare(&wire.ScanPosition{Partition: m.partition, Suffix: suffix}, m.until) > 0 {
		return nil, nil, false
	}
	fragment, differ := m.join(m.shape.Space())
	if differ {
		var row record.Row
		m.fail(record.DecodeRow(fragment, &row))
		row = row.Without(m.decoded.ShadowAt(suffix)) // what is deleted is not spread
		key, err := m.shape.AppendRowKey(nil, m.token, m.partition, suffix)
		m.fail(err)
		m.compare(key, row.Append(nil), func(key, fragment []byte) (record.Digest, bool, error) { return m.canon.Row(key, suffix, fragment) })
	}
	return suffix, fragment, m.err == nil
}

// pop takes the first entry of a kind from all sources that stand at it.
func (m *merge) pop(kind Kind, order func(a, b []byte) int) (key []byte, ok bool) {
	for i := range m.sources {
		if s := &m.sources[i]; s.Kind == kind && (!ok || order(s.Key, key) < 0) {
			key, ok = s.Key, true
		}
	}
	for i := range m.sources {
		s := &m.sources[i]
		if s.own = nil; s.Kind == kind && bytes.Equal(s.Key, key) {
			s.own = s.Value
			s.Next()
		}
	}
	return key, ok
}

// join merges what was popped, and reports whether its bytes differed.
func (m *merge) join(space record.Space) (fragment []byte, differ bool) {
	first := m.sources[0].own
	if !slices.ContainsFunc(m.sources, func(s merged) bool { return !bytes.Equal(s.own, first) }) {
		return first, false
	}
	m.merger.Reset(space)
	for i := range m.sources {
		if own := m.sources[i].own; len(own) > 0 {
			m.merger.Add(own)
		}
	}
	return m.merger.Finish(nil), true
}

// compare tells who lacks something of a merged fragment.
func (m *merge) compare(key, fragment []byte, digest func(key, fragment []byte) (record.Digest, bool, error)) {
	want, counts, err := digest(key, fragment)
	if m.fail(err); !counts {
		return
	}
	for i := range m.sources {
		var has record.Digest
		if own := m.sources[i].own; len(own) > 0 {
			has, _, err = digest(key, own)
			m.fail(err)
		}
		if has != want && m.err == nil {
			m.lack(i, key, fragment)
		}
	}
}
