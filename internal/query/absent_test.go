package query

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/replica"
)

// A line has the sought value only in its stream's name. That name is the last of too many for a query
// to list, and one replica lacks the stream.
func TestLabelOfOneStreamIsNotAbsent(t *testing.T) {
	for name, maxLooked := range map[string]int{"on the first page": 1000, "on a later page": 10, "beyond the last page": 2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := newJournal(newCluster(t, 3, func(c *replica.Config) { c.MaxLooked = maxLooked }), nil)
				push := func(missedBy int, labels ...labelset.Label) {
					stream, moved, _ := labelset.Shorten("", labels)
					data := string(labelset.AppendData(nil, []byte("paid"), moved))
					j.apply(modelKey{stream, event.LineID(time.Now(), 0, 0)}, change{timestamp: 1, insert: true, data: &data, missedBy: missedBy})
				}
				for i := range listedStreamsMax + 1 {
					push(nobody, labelset.Label{Name: "app", Value: fmt.Sprint("idle", i)})
				}
				last := labelset.Label{Name: "app", Value: "last"}
				for node := range j.nodes {
					push(node, last, labelset.Label{Name: fmt.Sprint("trace", node), Value: "wanted"})
				}
				// This label overflows into the metadata, so it is absent from all names.
				push(nobody, last, labelset.Label{Name: "sql", Value: strings.Repeat("wanted ", 200)})
				j.flush()
				for _, filter := range []string{`trace0="wanted"`, `trace1="wanted"`, `trace2="wanted"`, `sql=~"wanted.*"`} {
					if found := j.allPages(j.logs(`{app=~".+"} | `+filter, 10)); len(found) != 1 {
						t.Errorf("%s finds %d lines, want 1", filter, len(found))
					}
				}
			})
		})
	}
}
