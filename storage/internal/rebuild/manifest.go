package rebuild

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// A record of a manifest is a sequence of tags, each followed by its fields. Pebble exports no
// decoder. These are the tags that it writes for a store without range keys and blob files.
const (
	tagComparer       = 1
	tagFirstLog       = 2
	tagNextFile       = 3
	tagLastSequence   = 4
	tagDeletedTable   = 6
	tagTable          = 100
	tagTableWithExtra = 103
	tagCreatedBacking = 105
	tagRemovedBacking = 106

	extraEnd     = 1
	extraVirtual = 66

	trailerBytes = 8 // after the user key of an internal key
)

// table is a table file, or the part of one that an excise has left.
type table struct {
	file   uint64
	keys   span          // nil bounds: the whole file
	number pebble.SeqNum // of all its keys, unless 0. An ingested file does not store it
}

// Manifest is what the readable records of a manifest say.
type Manifest struct {
	// FirstLog is the number of the oldest log that may have unflushed writes; 0 if no record says.
	FirstLog uint64

	tables map[uint64]table // by table number
	known  map[uint64]bool  // the files of which tables has every part that counts
}

// ReadManifest replays some of the records of a manifest, in order. It skips any that it cannot decode.
func ReadManifest(records [][]byte) *Manifest {
	m := &Manifest{tables: map[uint64]table{}, known: map[uint64]bool{}}
	for _, record := range records {
		if e, ok := decodeEdit(record); ok {
			m.apply(e)
		}
	}
	return m
}

// apply removes before it adds: a table that moves to another level is in both lists.
func (m *Manifest) apply(e edit) {
	m.FirstLog = max(m.FirstLog, e.firstLog)
	for _, number := range e.deleted {
		delete(m.tables, number)
		m.known[number] = true // a whole file has its table's number, and no file has a virtual table's
	}
	for number, t := range e.added {
		m.tables[number] = t
		m.known[number] = true
	}
	for _, file := range e.createdBackings {
		m.known[file] = true
	}
	for _, file := range e.removedBackings {
		maps.DeleteFunc(m.tables, func(_ uint64, t table) bool { return t.file == file })
		m.known[file] = true
	}
}

// Needs returns the files that the records list as live, in order.
func (m *Manifest) Needs() (files []uint64) {
	for _, t := range m.tables {
		files = append(files, t.file)
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// Unknown returns those of some files of which the records say nothing, or not all.
func (m *Manifest) Unknown(files []uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(files), func(file uint64) bool { return m.known[file] })
}

// tablesIn returns what counts of some files, which are sorted.
func (m *Manifest) tablesIn(files []uint64) (tables []table) {
	for _, number := range slices.Sorted(maps.Keys(m.tables)) {
		t := m.tables[number]
		if _, exists := slices.BinarySearch(files, t.file); exists && m.known[t.file] {
			tables = append(tables, t)
		}
	}
	for _, file := range m.Unknown(files) {
		tables = append(tables, table{file: file})
	}
	return tables
}

// edit is one record.
type edit struct {
	firstLog, nextFile               uint64
	deleted                          []uint64
	added                            map[uint64]table
	createdBackings, removedBackings []uint64
}

// NextFile returns the store's next file number according to a record, or 0. The number precedes all keys,
// so the first part of a record is enough.
func NextFile(record []byte) uint64 {
	e, _ := decodeEdit(record)
	return e.nextFile
}

func decodeEdit(record []byte) (e edit, ok bool) {
	e.added = map[uint64]table{}
	d := varint.NewReader(record)
	for d.Len() > 0 {
		switch tag := d.Uvarint(); tag {
		case tagComparer:
			d.Bytes()
		case tagFirstLog:
			e.firstLog = d.Uvarint()
		case tagNextFile:
			e.nextFile = d.Uvarint()
		case tagLastSequence:
			d.Uvarint()
		case tagDeletedTable:
			d.Uvarint() // its level
			e.deleted = append(e.deleted, d.Uvarint())
		case tagTable, tagTableWithExtra:
			number, t := readTable(&d, tag == tagTableWithExtra)
			e.added[number] = t
		case tagCreatedBacking:
			e.createdBackings = append(e.createdBackings, d.Uvarint())
			d.Uvarint() // its size
		case tagRemovedBacking:
			e.removedBackings = append(e.removedBackings, d.Uvarint())
		default:
			d.Fail()
		}
	}
	return e, !d.Failed()
}

func readKey(d *varint.Reader) pebble.InternalKey {
	encoded := d.Bytes()
	end := len(encoded) - trailerBytes
	if end < 0 {
		d.Fail()
		return pebble.InternalKey{}
	}
	return pebble.InternalKey{UserKey: encoded[:end:end], Trailer: pebble.InternalKeyTrailer(binary.LittleEndian.Uint64(encoded[end:]))}
}

func readTable(d *varint.Reader, hasExtra bool) (number uint64, t table) {
	d.Uvarint() // its level
	number = d.Uvarint()
	d.Uvarint() // its size
	smallest := readKey(d)
	largest := readKey(d)
	keys := span{smallest.UserKey, largest.UserKey}
	if !largest.IsExclusiveSentinel() {
		keys.upper = after(largest.UserKey)
	}
	t.file = number
	oldest := d.Uvarint()
	if newest := d.Uvarint(); newest == oldest {
		t.number = pebble.SeqNum(newest)
	}
	for hasExtra && !d.Failed() {
		switch d.Uvarint() {
		case extraEnd:
			return number, t
		case extraVirtual:
			t.file = d.Uvarint()
			t.keys = keys
		default:
			d.Bytes()
		}
	}
	return number, t
}
