package exec

import (
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// streamDelete is a request's delete of a stream, or of ranges of it. The audit log gets a line for each
// (ADR 94). It gets none for other tables, where deleting a partition is an ordinary write.
type streamDelete struct {
	stream string
	ranges string // empty: the whole stream
}

// rangesShown limits a line: NOT IN makes a range for each id.
const rangesShown = 8

// noteDelete takes the head of a partition of dunlin.events.
func (c *call) noteDelete(t *schema.TableView, stream []byte, head *record.Head) {
	var ranges []string
	for _, r := range head.Ranges[:min(len(head.Ranges), rangesShown)] {
		ranges = append(ranges, describeRange(t, r))
	}
	if more := len(head.Ranges) - rangesShown; more > 0 {
		ranges = append(ranges, fmt.Sprintf("and %d more ranges", more))
	}
	c.deletes = append(c.deletes, streamDelete{fmt.Sprintf("%.1024s", stream), strings.Join(ranges, "; ")})
}

// describeRange gives times. Ids decide among the events of a bound's own instant.
func describeRange(t *schema.TableView, r record.RangeTombstone) string {
	switch {
	case len(r.Start) == 0 && len(r.End) == 0:
		return "all times"
	case len(r.Start) == 0:
		return "before " + boundTime(t, r.End)
	case len(r.End) == 0:
		return "from " + boundTime(t, r.Start)
	}
	return "from " + boundTime(t, r.Start) + " to " + boundTime(t, r.End)
}

// boundTime takes the suffix of an id, or what rows.Beyond has made of one.
func boundTime(t *schema.TableView, bound []byte) string {
	id, err := rows.EventID(t, bound)
	if err != nil {
		id, err = rows.EventID(t, bound[:len(bound)-1])
	}
	if err != nil {
		return fmt.Sprintf("the key %x", bound)
	}
	return string(event.AppendTime(nil, id.Time()))
}

// auditDeletes also logs a failure, since the delete may have been applied all the same.
func (c *call) auditDeletes(err error) {
	for _, d := range c.deletes {
		c.session.Caller.AuditStreamDelete(d.stream, d.ranges, err)
	}
}
