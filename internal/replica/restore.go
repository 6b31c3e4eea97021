package replica

import "github.com/dunlindb/dunlin/internal/model/schema"

// Restored returns the changes to the meta store of a stopped node whose catalog is given another
// generation. Its ownership epochs are numbered by the old one; without them the replica keeps
// all that it holds, and takes them from the catalog at its next start.
func Restored(s *schema.Schema) map[string][]byte {
	values := map[string][]byte{}
	for _, k := range s.Keyspaces {
		values[epochsPrefix+k.Name] = nil
	}
	for _, t := range s.Tables {
		if t.FirstKeyspace != "" {
			values[movedKey(t.ID)] = nil
			values[epochsPrefix+t.FirstKeyspace] = nil
		}
	}
	return values
}
