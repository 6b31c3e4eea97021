package record

import (
	"encoding/binary"
	"math"
	"slices"
)

// A row's liveness and ordinary cells are those of its unrestricted writes or, without any, of its
// earliest live version. So a row that was appended once is like any other, but for its marker.
//
// VersionColumn has up to two cells:
//
//   - The marker has no path, and the timestamp of the latest live version. Its value is empty if that
//     is the only version, and is in the ordinary cells. Otherwise it has a byte that says what the
//     ordinary cells are, and for each other live version its distance from the marker's timestamp and
//     its content. Empty content stands for that of the ordinary cells.
//   - A tombstone's path has the timestamp, the size and the hash of each dead version.

// What the ordinary cells are.
const (
	cellsUnrestricted = 0
	cellsRestricted   = 1
)

// contentOf encodes the columns and values of some cells.
func contentOf(cells []Cell) []byte {
	content := binary.AppendUvarint(nil, uint64(len(cells)))
	for i := range cells {
		content = appendBytes(binary.AppendUvarint(content, uint64(cells[i].Column)), cells[i].Value)
	}
	return content
}

// appendCells appends the cells of a live version. It stops at anything that contentOf does not write.
func (v version) appendCells(cells []Cell) []Cell {
	_, rest, err := takeUvarint(v.content)
	for previous := uint64(PlaceColumn); err == nil && len(rest) > 0; {
		var column uint64
		if column, rest, err = takeUvarint(rest); err != nil || column <= previous || column >= uint64(VersionColumn) {
			break
		}
		c := Cell{Column: uint16(column), Timestamp: v.timestamp}
		if c.Value, rest, err = takeBytes(rest); err == nil {
			cells, previous = append(cells, c), column
		}
	}
	return cells
}

func liveVersion(timestamp int64, content []byte) version {
	return version{timestamp: timestamp, size: len(content), content: content}
}

// split takes a row with sorted cells apart, and leaves it alone. The result aliases its values.
func (r *Row) split() splitRow {
	ordinary := len(r.Cells)
	for ordinary > 0 && r.Cells[ordinary-1].Column == VersionColumn {
		ordinary--
	}
	s := splitRow{base: Row{Liveness: r.Liveness, Deletion: r.Deletion, Cells: slices.Clone(r.Cells[:ordinary])}}
	var dead []version
	for i := ordinary; i < len(r.Cells); i++ {
		if c := &r.Cells[i]; c.Tombstone {
			dead = takeDead(dead, c.Path)
		} else {
			s.takeMarker(c)
		}
	}
	s.versions = mergeVersions(dead, s.versions)
	return s
}

func (s *splitRow) takeMarker(marker *Cell) {
	places := s.base.places()
	shared := contentOf(s.base.Cells[places:])
	if len(marker.Value) == 0 || marker.Value[0] == cellsRestricted {
		s.versions = append(s.versions, liveVersion(s.base.Liveness.Timestamp, shared))
		s.base.Liveness, s.base.Cells = Liveness{}, s.base.Cells[:places]
	}
	for rest := marker.Value[min(1, len(marker.Value)):]; len(rest) > 0; {
		distance, next, err := takeUvarint(rest)
		if err != nil {
			return
		}
		var content []byte
		if content, rest, err = takeBytes(next); err != nil {
			return
		}
		if len(content) == 0 {
			content = shared
		}
		s.versions = append(s.versions, liveVersion(marker.Timestamp-int64(distance), content))
	}
}

func takeDead(dead []version, list []byte) []version {
	for len(list) > 0 {
		timestamp, rest, err := takeSigned(list)
		if err != nil {
			break
		}
		size, rest, err := takeUvarint(rest)
		if err != nil || size > math.MaxInt32 || len(rest) < hashSize {
			break
		}
		dead = append(dead, version{timestamp: timestamp, size: int(size), deadHash: [hashSize]byte(rest)})
		list = rest[hashSize:]
	}
	return dead
}

// sharedContent returns the content of the row's ordinary cells, or nil if other versions cannot
// refer to it: a purge takes the values of expired cells.
func (s *splitRow) sharedContent() []byte {
	if s.hasBase() {
		cells := s.base.Cells[s.base.places():]
		if s.base.Liveness.TTL > 0 || slices.ContainsFunc(cells, func(c Cell) bool { return c.rank() != plain }) {
			return nil
		}
		return contentOf(cells)
	}
	if i := s.successor(); i >= 0 {
		return s.versions[i].content
	}
	return nil
}

// join is the inverse of Row.split.
func (s *splitRow) join() Row {
	r := s.base
	r.Cells = slices.Clip(r.Cells)
	live := slices.DeleteFunc(slices.Clone(s.versions), version.dead)
	if len(live) > 0 {
		marker, kind := RestrictedCell(live[len(live)-1].timestamp), byte(cellsUnrestricted)
		if !s.hasBase() {
			r.Liveness, r.Cells = Live(live[0].timestamp, 0, 0), live[0].appendCells(r.Cells)
			live, kind = live[1:], cellsRestricted
		}
		if len(live) > 0 {
			marker.Value = appendLive([]byte{kind}, live, s.sharedContent())
		}
		r.Cells = append(r.Cells, marker)
	}
	tombstone := Cell{Column: VersionColumn, Tombstone: true}
	for _, v := range s.versions {
		if v.dead() {
			tombstone.Timestamp = v.timestamp
			tombstone.Path = binary.AppendUvarint(appendSigned(tombstone.Path, v.timestamp), uint64(v.size))
			tombstone.Path = append(tombstone.Path, v.deadHash[:]...)
		}
	}
	if tombstone.Path != nil {
		r.Cells = append(r.Cells, tombstone)
	}
	return r
}

func appendLive(dst []byte, live []version, shared []byte) []byte {
	latest := live[len(live)-1].timestamp
	for _, v := range live {
		if slices.Equal(v.content, shared) {
			v.content = nil
		}
		dst = appendBytes(binary.AppendUvarint(dst, uint64(latest-v.timestamp)), v.content)
	}
	return dst
}

// listsDeadVersions reports whether a cell is the tombstone of VersionColumn, which no deletion hides.
func (c *Cell) listsDeadVersions() bool { return c.Column == VersionColumn && c.Tombstone }

// versionPiece is Piece for a row with versions. Without its marker a cell would be unrestricted, so
// a piece has whole versions. Each has the deletion and the places, and the first has the base.
func (r *Row) versionPiece(from []byte, room int) (piece, next []byte) {
	s := r.split()
	s.hide(NoShadow)
	taken := s.hasBase()
	if len(from) == 1+8 && from[0] == amongVersions {
		first := int64(binary.BigEndian.Uint64(from[1:]))
		s.versions = slices.DeleteFunc(s.versions, func(v version) bool { return v.timestamp < first })
		s.base = Row{Deletion: s.base.Deletion, Cells: s.base.Cells[:s.base.places()]}
		taken = false
	}
	room -= (&Head{Static: s.base}).sizeBound()
	for i, v := range s.versions {
		room -= partBytes + len(v.content)
		if begins := i == 0 || s.versions[i-1].timestamp < v.timestamp; begins && taken && room < 0 {
			s.versions, next = s.versions[:i], binary.BigEndian.AppendUint64([]byte{amongVersions}, uint64(v.timestamp))
			break
		}
		taken = true
	}
	row := s.join()
	return row.Append(nil), next
}
