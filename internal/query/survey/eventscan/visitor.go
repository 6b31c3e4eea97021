package eventscan

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// These limits end a part.
const (
	partWork  = 20_000 // in small rows
	partBytes = 32 << 10
	partTime  = 50 * time.Millisecond
)

const (
	// clockWork is the work between two readings of the clock.
	clockWork = 32
	// beforeAnyExpiry lets expired events count. Their values stay on disk until tombstone GC.
	beforeAnyExpiry = 0
)

// visitor builds a Part. It does no I/O.
type visitor struct {
	*Scanner
	shape *record.Shape

	part  Part
	bytes int // of the keys in part

	began       time.Time
	nextReading int
	row, merged record.Row
	restricted  bool // the stored row at hand has restricted versions
}

var _ columns.Visitor = (*visitor)(nil)

// Plan implements columns.Visitor, so that the search skips packs by their synopses.
func (v *visitor) Plan() columns.Plan {
	return columns.Plan{OnlyRows: true, AllStreams: v.target.allStreams()}
}

// Batch implements columns.Visitor.
func (v *visitor) Batch(columns.Batch) (int, error) {
	return 0, errors.New("eventscan: got a batch, and has asked for rows")
}

// Wants implements storage.SearchVisitor.
func (v *visitor) Wants(stream []byte) bool { return v.target.wants(stream) }

// Full implements storage.SearchVisitor. The time begins after the first rows, since each part opens all runs again.
func (v *visitor) Full(work int) bool {
	if work >= partWork || v.bytes >= partBytes {
		return true
	}
	if work < v.nextReading+clockWork {
		return false
	}
	v.nextReading = work
	if v.began.IsZero() {
		v.began = time.Now()
	}
	return time.Since(v.began) >= partTime
}

// Row implements storage.SearchVisitor.
func (v *visitor) Row(key, fragment []byte, shadow int64) error {
	if err := record.DecodeRow(fragment, &v.row); err != nil {
		return err
	}
	v.restricted = v.row.HasVersions()
	if v.row.HasOtherContent() {
		return v.versions(key, shadow)
	}
	stored := contentOf(&v.row)
	v.row.Visible(shadow, beforeAnyExpiry)
	shown := contentOf(&v.row)
	if v.FindObsolete && stored.exceeds(shown) {
		v.addObsolete(key) // a tombstone of the stream hides the row
	}
	return v.test(key, shown)
}

// versions is Row for a row whose restricted versions differ. Readers may see two of them: an event with
// a TTL, and what was appended after its expiry. The others are obsolete.
func (v *visitor) versions(key []byte, shadow int64) error {
	stored, matches := v.row, len(v.part.Matches)
	if v.FindObsolete && stored.HasObsoleteVersions(shadow, v.Horizon) {
		v.addObsolete(key)
	}
	first := stored.Without(shadow)
	if !first.Visible(record.NoShadow, beforeAnyExpiry) {
		return nil
	}
	if v.row = stored.Without(shadow); v.row.Visible(record.NoShadow, record.Never) && v.row.RestrictedAt() > first.RestrictedAt() {
		if err := v.test(key, contentOf(&v.row)); err != nil || len(v.part.Matches) > matches {
			return err
		}
		// A tombstone gets the row's newest timestamp, and must spare the successor.
		successor := v.row.RestrictedAt()
		first.Cells = slices.DeleteFunc(first.Cells, func(c record.Cell) bool { return c.Column == record.PlaceColumn && c.Timestamp >= successor })
	}
	v.row = first
	return v.test(key, contentOf(&v.row))
}

// test adds the visible row at hand, if it matches.
func (v *visitor) test(key []byte, c content) error {
	if c.data == nil {
		return nil
	}
	k, err := record.ParseKey(key)
	if err != nil {
		return err
	}
	m := Match{Table: v.shape.Table, Range: k.Token.Range(), Window: k.Window, Restricted: v.restricted}
	if err := v.shape.DecodeOnly(m.ID[:], k.Suffix); err != nil {
		return err
	}
	if !v.target.match(&m, k.Partition, c, v.Examples > 0) {
		return nil
	}
	m.Stream = string(k.Partition)
	m.Written = max(v.row.Newest(), 1) // a CQL driver can send any timestamp, and a delete needs a positive one
	v.Examples = max(v.Examples-1, 0)
	v.part.Matches = append(v.part.Matches, m)
	v.bytes += len(key)
	return nil
}

// fragment is storage.SearchRequest.OnFragment. It does not run the program: a version that once matched
// may have had its type and its data in different fragments, and dropping an old version loses nothing.
// But a mere duplicate stays, because each running merge has millions of those.
func (v *visitor) fragment(key, fragment, merged []byte) error {
	if err := record.DecodeRow(fragment, &v.row); err != nil {
		return err
	}
	if err := record.DecodeRow(merged, &v.merged); err != nil {
		return err
	}
	hasOthers := v.row.HasOtherContent() && !bytes.Equal(fragment, merged)
	if hasOthers || contentOf(&v.row).exceeds(contentOf(&v.merged)) {
		v.addObsolete(key)
	}
	return nil
}

func (v *visitor) addObsolete(key []byte) {
	v.part.Obsolete = append(v.part.Obsolete, bytes.Clone(key))
	v.bytes += len(key)
}

// content is the user's bytes in a row. It aliases the row's fragment.
type content struct{ typ, data []byte }

func contentOf(row *record.Row) content {
	value := func(column uint16) []byte {
		if c := row.Cell(column); c != nil && !c.Hashed {
			return c.Value
		}
		return nil
	}
	return content{typ: value(schema.EventsType), data: value(schema.EventsData)}
}

// exceeds reports whether c has a value that other lacks.
func (c content) exceeds(other content) bool {
	differs := func(value, shown []byte) bool { return len(value) > 0 && !bytes.Equal(value, shown) }
	return differs(c.typ, other.typ) || differs(c.data, other.data)
}
