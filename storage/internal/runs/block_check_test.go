package runs

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// repack replaces a new block by one that is sound in itself, but has other rows.
func repack(change func(rows []record.Row)) func(*blockEncoder) {
	return func(e *blockEncoder) {
		var keys [][]byte
		var rows []record.Row
		entries := e.entries
		eachEntry(bytes.Clone(entries), func(_, key, value []byte) {
			keys, rows = append(keys, key), append(rows, record.Row{})
			_ = record.DecodeRow(value, &rows[len(rows)-1])
		})
		change(rows)
		var others []byte
		for i, key := range keys {
			others = record.AppendEntry(others, key, rows[i].Append(nil))
		}
		e.add(others, PlainBlocks)
		e.complete()
		e.entries = entries
	}
}

// Each fault strikes before the block gets its checksum, so a replica that stores the block whole could not notice it.
func TestFaultInTheRowsOfABlockIsFound(t *testing.T) {
	type fault struct {
		name, found string
		plant       func(e *blockEncoder)
	}
	sent := func(change func(*Block)) func(*blockEncoder) {
		return func(e *blockEncoder) { change(&e.block) }
	}
	// Without a synopsis, nothing but the check ties the other parts to the pack.
	plain := []fault{
		{"the text of the pack", "pack", sent(func(b *Block) { b.pack[len(b.pack)-20]++ })},
		{"the first key", "pack", sent(func(b *Block) {
			header, _ := pack.ReadHeader(b.pack)
			header.First[len(header.First)-1]++
		})},
		{"the count of rows", "counts other rows", sent(func(b *Block) { b.pack[1]-- })},
		{"the pack's ingest time", "wrong ingest time", sent(func(b *Block) { b.pack[5] ^= 2 })},
		{"a value", "other entries", repack(func(rows []record.Row) { rows[50].Cells[1].Value[9]++ })},
		{"two values change places", "other entries", repack(func(rows []record.Row) { rows[7], rows[8] = rows[8], rows[7] })},
		{"the last key", "other rows than its header", sent(func(b *Block) {
			b.Last = bytes.Clone(b.Last)
			b.Last[len(b.Last)-3]++
		})},
		{"the hashes of the entries", "other rows than its header", sent(func(b *Block) { b.EntryHashes++ })},
		{"the size of the entries", "other rows than its header", sent(func(b *Block) { b.EntriesSize++ })},
	}
	described := []fault{
		{"a byte of the synopsis", "synopsis is not that", sent(func(b *Block) { b.synopsis[40]++ })},
	}
	entries := appendLogEvents(nil, "s", 0, 100)
	for use, faults := range map[BlockUse][]fault{PlainBlocks: plain, EventBlocks: described} {
		for _, f := range faults {
			var e blockEncoder
			if rows := e.add(entries, use); rows != 100 {
				t.Fatalf("%d rows fit a block", rows)
			}
			e.complete()
			f.plant(&e)
			if _, err := e.check(e.block.encode()); !errors.Is(err, ErrBlockCheck) || !strings.Contains(err.Error(), f.found) {
				t.Errorf("a fault in %s gives %v", f.name, err)
			}
		}
	}
}

func TestBlockThatFailsItsCheckStaysRows(t *testing.T) {
	entries := appendLogEvents(nil, "a", 0, 100)
	var e blockEncoder
	e.add(entries, EventBlocks)
	e.block.EntryHashes++
	out := division{entries: entries}
	out.finishBlock(&e, 0, len(entries))
	if built := out.finish(); len(built.Faults) != 1 || !errors.Is(built.Faults[0], ErrBlockCheck) || !bytes.Equal(built.Rows, entries) {
		t.Errorf("the faults are %v, and %d of %d bytes stay rows", built.Faults, len(built.Rows), len(entries))
	}
}

func TestFaultyWorkspaceIsNotUsedAgain(t *testing.T) {
	faulty := new(blockWorkspace)
	entries := appendLogEvents(appendLogEvents(nil, "a", 0, 100), "b", 0, 100)
	// The check decodes into this memory, which is that of the first stream's entries but for one byte.
	first := len(appendLogEvents(nil, "a", 0, 100))
	input := append(make([]byte, 1, 1+len(entries)), entries...)
	faulty.encoder.decoded = input[:0:first]
	builder := BlockBuilder{idle: []*blockWorkspace{faulty}}
	built := builder.Build(input[1:], eventBlocks)
	if len(built.Faults) != 1 || len(built.Blocks) != 1 || built.Offsets[0] != first || builder.idle[0] == faulty {
		t.Errorf("the faults are %v, and the next stream has %d blocks", built.Faults, len(built.Blocks))
	}
}
