package export

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// line is a row with the static row of its partition.
type line struct {
	partition   [][]byte
	clustering  [][]byte // none: the partition has only its static row
	row, static *record.Row
	inexact     bool // set by the formatter: INSERT JSON refuses or changes one of its values
}

// formatter appends a line, with its line break.
type formatter func(dst []byte, l *line) ([]byte, error)

// hasEvents reports dunlin.events, and copies of it that have not been altered.
func hasEvents(t *schema.Table) bool {
	events := schema.Builtin(1, "").Tables[0]
	return t.AppendOnly && slices.EqualFunc(t.Columns, events.Columns, func(a, b schema.Column) bool {
		return a.ID == b.ID && a.Role == b.Role && a.Type.Equal(b.Type)
	})
}

func hasStatic(t *schema.Table) bool { return len(t.ColumnsOf(schema.Static)) > 0 }

func formatOf(t *schema.Table) formatter {
	if hasEvents(t) {
		return appendEvent
	}
	f := &rowFormat{columns: t.Ordered(), contentTypes: t.HasContentTypes()}
	for i, c := range f.columns {
		separator := ", "
		if i == 0 {
			separator = "{"
		}
		f.keys = append(f.keys, append(types.Text.AppendJSON([]byte(separator), []byte(types.JSONName(c.Name))), ": "...))
	}
	return f.append
}

func appendEvent(dst []byte, l *line) ([]byte, error) {
	var id event.ID
	copy(id[:], l.clustering[0])
	return event.AppendExpiringLine(dst, l.partition[0], id, rows.Expires(l.row), rows.Cell(l.row, schema.EventsType), rows.Cell(l.row, schema.EventsData)), nil
}

// rowFormat writes the columns of SELECT JSON *. A value of dunlin.kv is followed by its
// content_type, which CQL does not show, and by the end of its TTL.
type rowFormat struct {
	columns      []*schema.Column
	keys         [][]byte // what precedes the value of each
	contentTypes bool
	values       valueWriter
}

func (f *rowFormat) append(dst []byte, l *line) (_ []byte, err error) {
	from := len(dst)
	f.values.inexact = false
	for i, c := range f.columns {
		dst = append(dst, f.keys[i]...)
		value := l.value(c)
		if !f.contentTypes || c.ID != schema.KVValue || value == nil {
			if dst, err = f.values.append(dst, c.Type, value); err != nil {
				return dst, err
			}
			continue
		}
		contentType, data, err := rows.Value(l.row)
		if err != nil {
			return dst, err
		}
		dst = append(c.Type.AppendJSON(dst, data), `, "content_type": `...)
		dst = event.AppendString(dst, []byte(contentType))
		if cell := l.row.Cell(schema.KVValue); cell.TTL > 0 {
			dst = append(event.AppendTime(append(dst, `, "expires": "`...), time.Unix(cell.Expiry, 0)), '"')
		}
	}
	l.inexact = f.values.inexact
	return event.EndLine(append(dst, '}'), from), nil
}

func (l *line) value(c *schema.Column) []byte {
	switch {
	case c.Role == schema.Partition:
		return l.partition[c.Position]
	case c.Role == schema.Static:
		return l.static.Value(c.ID, c.Type)
	case c.Role == schema.Regular:
		return l.row.Value(c.ID, c.Type)
	case len(l.clustering) == 0:
		return nil
	}
	return l.clustering[c.Position]
}
