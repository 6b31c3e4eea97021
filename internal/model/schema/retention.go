package schema

import "cmp"

// KeepsLessThan reports whether the table's retention is shorter than that of an earlier version
// of it. Any retention is shorter than none.
func (t *Table) KeepsLessThan(before *Table) bool {
	return t.Retention > 0 && (before.Retention == 0 || t.Retention < before.Retention)
}

// RetentionSuspended reports whether the table has a period that deletes nothing until it is set
// again. Release 0.5 sets Retention without clearing SuspendedRetention, which also ends a suspension.
func (t *Table) RetentionSuspended() bool { return t.Retention == 0 && t.SuspendedRetention > 0 }

// RetentionPeriod is the period to show to users, whether it is in force or suspended; 0: unlimited.
func (t *Table) RetentionPeriod() Seconds { return cmp.Or(t.Retention, t.SuspendedRetention) }

// WithRetentionSuspended returns the schema in which no period, rule or size limit deletes. It is for a
// schema that may be out of date: a later one may have had a longer period, or an exception.
//
// Offline tables are included, because an undrop would put their periods back in force.
func (s Schema) WithRetentionSuspended() Schema {
	next := s.WithStreamRulesSuspended().Clone()
	for _, t := range next.Tables {
		if t.Retention > 0 {
			t = next.edit(t)
			t.SuspendedRetention, t.Retention = t.Retention, 0
		}
		next.suspendSizeLimit(t.ID)
	}
	return next
}

// WithRetentionOf returns the schema in which a table has the period of another, suspended or not.
// Both tables must have the same windows.
func (s Schema) WithRetentionOf(id uint32, other *Table) Schema {
	next := s.Clone()
	if t := next.edit(next.Table(id)); t != nil {
		t.Retention, t.SuspendedRetention = other.Retention, other.SuspendedRetention
	}
	return next
}
