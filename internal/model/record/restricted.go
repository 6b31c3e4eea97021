package record

import (
	"bytes"
	"cmp"
	"math"
	"slices"
)

// A restricted version of a row is a write that must not replace what is stored (ADR 100). It is a
// whole row without a TTL, marked by a cell in VersionColumn.
//
// A reader sees the last unrestricted write while that lives, and otherwise the earliest restricted
// version that no deletion hides. A merge cannot choose that version, because a deletion between two
// versions may arrive later, or lie in the partition's head. So the row keeps its versions, and
// Visible chooses. This file has those rules, and versions.go has the encoding.

// VersionColumn has the marker of a restricted version, and a row's other versions. No table has
// a column with this id.
const VersionColumn uint16 = math.MaxUint16

// A row keeps its earliest versions until they add up to versionsBytes, and its latest version. Each
// counts for its content and versionOverhead, which limits their number too.
const (
	versionsBytes   = 4 << 20
	versionOverhead = 4 << 10
)

const microsPerSecond = 1_000_000

// RestrictedCell is the last cell of a restricted version, whose liveness and other cells have the
// same timestamp, and are neither tombstones nor expiring.
func RestrictedCell(timestamp int64) Cell { return Cell{Column: VersionColumn, Timestamp: timestamp} }

// HasVersions reports whether a restricted version is part of the row.
func (r *Row) HasVersions() bool {
	return len(r.Cells) > 0 && r.Cells[len(r.Cells)-1].Column == VersionColumn
}

// RestrictedAt returns the timestamp of a visible row that is a restricted version, and else 0.
func (r *Row) RestrictedAt() int64 {
	if !r.HasVersions() {
		return 0
	}
	return r.Liveness.Timestamp
}

// hasOtherVersions reports whether the row has a version beside that in its ordinary cells. Any
// other row obeys the rules of cells, except in a merge.
func (r *Row) hasOtherVersions() bool {
	if !r.HasVersions() {
		return false
	}
	last := &r.Cells[len(r.Cells)-1]
	return last.Tombstone || len(last.Value) > 0
}

// HasOtherContent reports whether the row stores values that its ordinary cells lack, and that a
// deletion or an expiry may make visible.
func (r *Row) HasOtherContent() bool {
	if !r.hasOtherVersions() {
		return false
	}
	s := r.split()
	shared := s.sharedContent()
	return slices.ContainsFunc(s.versions, func(v version) bool { return !v.dead() && !bytes.Equal(v.content, shared) })
}

// splitRow is a row taken apart.
type splitRow struct {
	base     Row       // the deletion, the places, and what unrestricted writes have left
	versions []version // in the order of version.compare
}

// version is a restricted version. It is dead once the row's deletion or an unrestricted write has
// replaced it, or its coordinator has withdrawn it. Only its size and hash are left then.
type version struct {
	timestamp int64
	content   []byte // see contentOf; nil: it is dead
	size      int    // of the content
	deadHash  [hashSize]byte
}

func (v version) dead() bool { return v.content == nil }

func (v version) hash() [hashSize]byte {
	if v.dead() {
		return v.deadHash
	}
	return (&Cell{Value: v.content}).hash()
}

func (v version) killed() version {
	return version{timestamp: v.timestamp, size: v.size, deadHash: v.hash()}
}

// compare orders versions by timestamp, and tells those with one timestamp apart by their hashes.
func (v version) compare(o version) int {
	if v.timestamp != o.timestamp || (!v.dead() && bytes.Equal(v.content, o.content)) {
		return cmp.Compare(v.timestamp, o.timestamp)
	}
	vh, oh := v.hash(), o.hash()
	return cmp.Or(bytes.Compare(vh[:], oh[:]), cmp.Compare(v.size, o.size))
}

// mergeVersioned is MergeRow for rows of which one has versions.
func mergeVersioned(dst, src *Row) {
	s, other := dst.split(), src.split()
	MergeRow(&s.base, &other.base)
	s.versions = mergeVersions(s.versions, other.versions)
	s.killReplaced()
	s.limit()
	*dst = s.join()
}

// mergeVersions returns the union, in which a dead version stays dead.
func mergeVersions(a, b []version) []version {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(v, w version) int {
		if order := v.compare(w); order != 0 {
			return order
		}
		return bytes.Compare(v.content, w.content) // the dead one comes first, and is kept
	})
	return slices.CompactFunc(all, func(v, w version) bool { return v.compare(w) == 0 })
}

// replacedUpTo returns the timestamp up to which a deletion or an unrestricted write replaces versions.
func (s *splitRow) replacedUpTo() int64 {
	if s.base.Liveness.IsZero() {
		return s.base.Deletion.shadow()
	}
	return max(s.base.Deletion.shadow(), s.base.Liveness.Timestamp)
}

// killReplaced drops the content of replaced versions. They still count in limit, whose result would
// otherwise depend on the order of merges.
func (s *splitRow) killReplaced() {
	replaced := s.replacedUpTo()
	for i, v := range s.versions {
		if covers(replaced, v.timestamp) {
			s.versions[i] = v.killed()
		}
	}
}

// earliest returns how many versions fit versionsBytes, with the one that reaches it.
func (s *splitRow) earliest() (n int) {
	for used := 0; n < len(s.versions) && used < versionsBytes; n++ {
		used += s.versions[n].size + versionOverhead
	}
	return n
}

// limit keeps appends from making a row that cannot be read. The latest version stays, so an append
// that follows a deletion is never lost.
func (s *splitRow) limit() {
	if n, last := s.earliest(), len(s.versions)-1; n < last {
		s.versions = slices.Delete(s.versions, n, last)
	}
}

// hide is Row.hide. Of dead versions it leaves the withdrawn ones, which another replica may have alive.
func (s *splitRow) hide(shadow int64) {
	hidden := max(shadow, s.replacedUpTo())
	s.versions = slices.DeleteFunc(s.versions, func(v version) bool { return covers(hidden, v.timestamp) })
	s.base.hide(shadow)
}

// hasBase reports whether an unrestricted write has left anything.
func (s *splitRow) hasBase() bool {
	return !s.base.Liveness.IsZero() || len(s.base.Cells) > s.base.places()
}

// successor returns the index of the version that readers see once no unrestricted write lives, or -1.
// A version that was written while such a write lived has had no effect, and has none later.
func (s *splitRow) successor() int {
	live := s.base.Liveness
	return slices.IndexFunc(s.versions, func(v version) bool {
		return !v.dead() && (!s.hasBase() || expired(live.TTL, live.Expiry, v.timestamp/microsPerSecond))
	})
}

// chooseVersion leaves of a row only the version that readers see at now. Nothing in it is hidden.
func (r *Row) chooseVersion(now int64) {
	s := r.split()
	if i := s.successor(); i < 0 || s.base.LiveAt(NoShadow, now) {
		s.versions = nil
	} else {
		s.base = Row{Cells: s.base.Cells[:s.base.places()]}
		s.versions = s.versions[i : i+1]
	}
	*r = s.join()
}

// ineffective returns a test for the versions that are dead, or that only an earlier deletion could make visible.
// Retries are not among them: they take a few bytes each, which is not worth rewriting a pack.
func (s *splitRow) ineffective() func(version) bool {
	effective := version{timestamp: NoShadow, content: s.sharedContent()}
	if i := s.successor(); i >= 0 {
		effective = s.versions[i]
	}
	return func(v version) bool {
		return v.dead() || v.timestamp < effective.timestamp || !bytes.Equal(v.content, effective.content)
	}
}

// settledAt is the GC horizon from which every replica has the version's withdrawal, and each earlier deletion.
func (v version) settledAt() int64 { return v.timestamp / microsPerSecond }

// settle drops the ineffective versions that a GC horizon has passed. None is hidden.
func (s *splitRow) settle(horizon int64) {
	if ineffective := s.ineffective(); horizon > 0 {
		s.versions = slices.DeleteFunc(s.versions, func(v version) bool { return v.settledAt() <= horizon && ineffective(v) })
	}
}

func (s *splitRow) parts() int { return s.base.parts() + len(s.versions) }

// HasObsoleteVersions reports whether a purge at a GC horizon would drop a version of the row, or
// anything that the timestamp shadow (Head.ShadowAt) hides.
func (r *Row) HasObsoleteVersions(shadow, horizon int64) bool {
	s := r.split()
	before := s.parts()
	s.hide(shadow)
	s.settle(horizon)
	return s.parts() < before
}

// reduceVersions is reduceRow for a row with other versions.
func (c *Canon) reduceVersions(suffix []byte, r *Row) {
	s := r.split()
	before := s.parts()
	// Dead versions may have taken the room of live ones, which a replica without them keeps. A purge ends that difference.
	if s.earliest() < len(s.versions) && s.versions[0].dead() {
		c.age(false, s.versions[0].settledAt())
	}
	s.hide(c.digester.head.ShadowAt(suffix))
	s.settle(c.Horizon)
	c.purgeRow(&s.base)
	c.Purgeable = s.parts() < before || c.holdsExpired(&s.base)
	*r = s.join()
}

// ageVersions notes the horizon from which reduceVersions drops a version of a reduced row.
func (c *Canon) ageVersions(r *Row) {
	s := r.split()
	if i := slices.IndexFunc(s.versions, s.ineffective()); i >= 0 {
		c.age(false, s.versions[i].settledAt())
	}
}

// postponeVersion moves a row that is one restricted version to a later timestamp. It withdraws the
// version at the old timestamp, which would otherwise remain the earlier of the two.
func (r *Row) postponeVersion(by int64) {
	s := r.split()
	for i := range s.base.Cells {
		s.base.Cells[i].Timestamp += by
	}
	var withdrawn []version
	for i, v := range s.versions {
		withdrawn = append(withdrawn, v.killed())
		s.versions[i].timestamp += by
	}
	s.versions = mergeVersions(withdrawn, s.versions)
	*r = s.join()
}

// tiesAt reports whether several writes of the row have a timestamp.
func (s *splitRow) tiesAt(timestamp int64) bool {
	writes := 0
	if s.hasBase() && s.base.Liveness.Timestamp == timestamp {
		writes++
	}
	for _, v := range s.versions {
		if v.timestamp == timestamp {
			writes++
		}
	}
	return writes > 1
}
