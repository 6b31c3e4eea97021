package sieve

import (
	"bytes"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// unionBytes limits the keys of one request.
const unionBytes = 256 << 10

// Union gathers the keys that any replica has listed as candidates of an indexed scan. A row that
// matches once all replicas are merged is among them: some replica has the cell that wins, and
// nothing there hides it. The zero value has none.
type Union struct {
	Keys []byte // for wire.ScanRequest.Keys

	until     *wire.ScanPosition // beyond it there may be further candidates; nil: there are none
	partition []byte             // the last one in Keys
}

// Add adds what the replicas have listed of the next range. more is false if a limit has ended
// the union, at the token last: then no further range may follow.
func (u *Union) Add(id token.RangeID, listed []Found) (last token.Token, more bool, err error) {
	m := merge{sources: make([]merged, len(listed))}
	for i, f := range listed {
		if f.ScanPart == nil && f.Open {
			return id.First() - 1, false, nil // a limit has ended it in an earlier range
		}
		if f.ScanPart != nil {
			m.sources[i].Entries = Read(f.ScanPart)
		}
		if f.Open && (u.until == nil || Compare(&f.End, u.until) < 0) {
			u.until = &f.End
		}
	}
	u.addKeys(&m)
	for i := range m.sources {
		m.fail(m.sources[i].Err)
	}
	if u.until == nil {
		return id.Last(), true, m.err
	}
	// Replicas answer with each partition that they are asked for. So the merge comes to this one,
	// and moves the scan on, even if there was no candidate.
	u.addPartition(u.until.Partition)
	return token.Of(u.until.Partition), false, m.err
}

// addKeys adds the keys up to until, which it lowers if they are too many.
func (u *Union) addKeys(m *merge) {
	for {
		partition, ok := m.pop(Partition, comparePartitions)
		if !ok || u.until != nil && comparePartitions(partition, u.until.Partition) > 0 {
			return
		}
		u.addPartition(partition)
		for suffix, ok := m.pop(Row, bytes.Compare); ok; suffix, ok = m.pop(Row, bytes.Compare) {
			at := wire.ScanPosition{Partition: partition, Suffix: suffix}
			if u.until != nil && Compare(&at, u.until) > 0 {
				return
			}
			u.Keys = record.AppendEntry(append(u.Keys, byte(Row)), suffix, nil)
			if len(u.Keys) > unionBytes && len(suffix) > 0 {
				u.lower(at)
				return
			}
		}
		if len(u.Keys) > unionBytes {
			u.lower(wire.ScanPosition{Partition: partition})
			return
		}
	}
}

func (u *Union) lower(to wire.ScanPosition) {
	if u.until == nil || Compare(&to, u.until) < 0 {
		u.until = &to
	}
}

func (u *Union) addPartition(key []byte) {
	if u.partition == nil || !bytes.Equal(key, u.partition) {
		u.Keys = record.AppendEntry(append(u.Keys, byte(Partition)), key, nil)
		u.partition = key
	}
}

// Clip marks what replicas have answered for the keys in a range as ending where the union does.
func (u *Union) Clip(id token.RangeID, raw []Found) {
	if u.until == nil || token.Of(u.until.Partition).Range() != id {
		return
	}
	for i, f := range raw {
		if !f.Open && f.ScanPart != nil {
			part := *f.ScanPart
			part.End = *u.until
			raw[i] = Found{ScanPart: &part, Open: true}
		}
	}
}
