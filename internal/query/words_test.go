package query

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

func TestWordsOfFieldsSkipPacksOfUnequalReplicas(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		const events = 1500
		for i := range events {
			c.put("s", idAt(i), 1, fmt.Sprintf(`{"request":"number-%04d"}`, i))
		}
		c.flush()
		c.seal()
		// One replica has overwritten a match, and another has the only copy of a match.
		c.put("s", idAt(100), 1, `{"request":"wanted"}`, 0)
		c.put("s", idAt(100), 2, `{"request":"other"}`, 1, 2)
		c.put("s", idAt(700), 2, `{"request":"w\u0061nted"}`, 0, 2)
		// The type of a match is only on the replica that lacks its words, and so skips its row.
		c.put("s", idAt(1200), 2, `{"request":"wanted"}`, 0)
		typed := record.Row{Cells: []record.Cell{{Column: schema.EventsType, Timestamp: 2, Value: []byte("paid")}}}
		c.write(c.rowKey("s", idAt(1200)), typed.Append(nil), 1, 2)
		c.flush()
		c.fill(3, 600) // a store seals only enough rows
		c.seal()
		for text, want := range map[string]int{
			`{stream="s"} | json | request="wanted"`:              2,
			`{stream="s", type="paid"} | json | request="wanted"`: 1,
			`{stream="s"} | json r="request" | r=~"wanted|other"`: 3,
			`{stream="s"} |~ "(?i)WANTED"`:                        2,
		} {
			q := c.logs(text, 10)
			q.Level, q.Readable = quorum.All, &Streams{Prefixes: []string{""}} // so skipped packs do not count
			if found := c.allPages(q); len(found) != want || q.Progress.Examined() >= events {
				t.Errorf("%s: %d matches, want %d; %d rows were built", text, len(found), want, q.Progress.Examined())
			}
			c.wantCount(text, Options{Table: c.table, Level: quorum.All}, want)
		}
	})
}
