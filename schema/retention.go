package schema

// KeepsLessThan reports whether the table's retention is shorter than that of an earlier version
// of it. Any retention is shorter than none.
func (t *Table) KeepsLessThan(before *Table) bool {
	return t.Retention > 0 && (before.Retention == 0 || t.Retention < before.Retention)
}
