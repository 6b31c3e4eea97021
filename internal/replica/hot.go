package replica

import "github.com/dunlindb/dunlin/internal/model/record"

// This file feeds Replica.Writes, which finds the partitions that are written most.

// sampleRow may count a staged row. The hash of its entry serves as a random number, since it covers the timestamp.
func (s *staging) sampleRow(key, value []byte, entryHash uint64) {
	table, _ := record.KeyTable(key)
	if !s.state.hot.Wants(table, uint32(entryHash)) {
		return
	}
	k, err := record.ParseKey(key)
	if err == nil && s.countsAsWrite(k) {
		s.state.hot.AddSample(table, k.Partition, len(key)+len(value))
	}
}

func (s *staging) countsAsWrite(k record.Key) bool {
	switch k.Space {
	case record.SpacePaxos: // the commit of a conditional write brings the row itself
		return false
	case record.SpaceHeads: // the deletion of a stream must not list the name that it erases
		t := s.view.Table(k.Table)
		return t != nil && !t.Windowed()
	}
	return true
}

// countBlock counts the rows of a block, which begins with a key.
func (s *staging) countBlock(first []byte, rows, bytes int) {
	if k, err := record.ParseKey(first); err == nil {
		s.state.hot.Add(k.Table, k.Partition, rows, bytes)
	}
}
