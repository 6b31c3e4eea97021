package schema

// Restored says that a restore has filled a table and given it its name. A restore that is run
// again finds by it what is done already.
type Restored struct {
	Label    string `json:"label"`
	Replaced uint32 `json:"replaced,omitempty"` // the id of the table that had the name
	// Pending: the restore has steps left that follow the naming.
	Pending bool `json:"pending,omitempty"`
	// Merge: the replaced table was to be empty. Rows that reached it at the last moment are to
	// be copied to this one.
	Merge bool `json:"merge,omitempty"`
}

// Restoring reports whether the table is offline for a restore to fill.
func (t *Table) Restoring() bool { return t.Offline != nil && t.Offline.Reason == ReasonRestore }

// SetRestored records how far the restore of a table has come after the naming.
func SetRestored(id uint32, r Restored) Change {
	return func(s Schema) (Schema, error) {
		next := s.Clone()
		t := next.edit(next.Table(id))
		if t == nil {
			return s, notOffline(id)
		}
		t.Restored = r
		return next.fit()
	}
}
