package tail

import (
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// epoch changes when another table gets the name of the events' table, or when events return to it.
// A reader uses a page only if that is of its cursor's epoch.
type epoch struct {
	table   schema.TableRef
	returns uint64
}

func epochOf(s schema.EventSource) epoch { return epoch{s.Table, s.LastReturn()} }

// followSource takes the reader to the present epoch, which may set its cursor back.
func (d *reader) followSource() {
	source := d.t.env.View().EventSource()
	if now := epochOf(source); now != d.epoch {
		d.epoch, d.cursor = now, d.cursor.Follow(source)
		d.shared.ranges = token.Set{}
	}
}
