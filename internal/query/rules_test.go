package query

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/quorum"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

func (c *cluster) setLevel(level schema.FeatureLevel) {
	c.catalog.Features = level
	c.view.Store(c.catalog.View())
}

// find returns a log query under the rules of the cluster's level.
func (c *cluster) find(text string) *LogsRequest {
	q := c.logs(text, MaxPageEvents)
	q.Program = must(RulesAt(c.View()).Parse(text)).Programs()[0]
	return q
}

// No other event has the words of the text, so only the escaped spelling keeps its pack from being skipped.
func TestEscapedTextIsFoundInSealedPacks(t *testing.T) {
	spellings := map[string]string{
		"Müller":       `M\u00fcller`,
		"/api/v1":      `\/api\/v1`,
		"Pool.<init>":  `Pool.\u003cinit\u003e`,
		`C:\Temp`:      `C:\\Temp`,
		`said "ada"`:   `said \"ada\"`,
		"first\n\tat":  `first\n\tat`,
		"launch 🚀":     `launch \ud83d\ude80`,
		"O-rder_7":     `\u004F\u002Drder\u005f\u0037`,
		"c++ & others": `c\u002B\u002B \u0026 others`,
	}
	for text, stored := range spellings {
		inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
			others := 0
			c.put("s0", idAt(1000), 1, `{"msg":"`+stored+`"}`)
			c.flush()
			for _, sealed := range []bool{false, true} {
				if sealed {
					others = 600 // a store seals only enough rows
					c.fill(3, others)
					c.seal()
				}
				for level, want := range map[schema.FeatureLevel]int{schema.FeatureQueries: 0, schema.FeatureQueryRules2: 1} {
					c.setLevel(level)
					with := c.allPages(c.find(everything + " |= " + logql.Quote(text)))
					without := c.allPages(c.find(everything + " != " + logql.Quote(text)))
					if len(with) != want || len(without) != others+1-want {
						t.Errorf("%q at level %d, sealed %v: |= finds %d, want %d; != finds %d", text, level, sealed, len(with), want, len(without))
					}
				}
			}
		})
	}
}

// Release 0.4 must be able to read each call of a query that began below the level.
func TestQueryKeepsItsRulesWhileTheLevelRises(t *testing.T) {
	inCluster(t, 3, 20, func(t *testing.T, c *cluster) {
		for i := range 200 {
			c.put(fmt.Sprint("s", i%5), idAt(i), 1, []string{`{"a":"ü"}`, `{"a":"\u00fc"}`}[i%2])
		}
		c.flush()
		const text = everything + ` |= "ü"`
		c.setLevel(schema.FeatureQueries)
		q := c.find(text)
		raised := c.catalog
		raised.Features = schema.FeatureQueryRules2
		view := raised.View()
		c.before = func(_ context.Context, _ int, call *round.Call) error {
			if call.Role == round.Follower {
				c.view.Store(view)
			}
			if call.Role != round.Fetch && call.Program != text {
				t.Errorf("a replica gets the program %s", call.Program)
			}
			return nil
		}
		if got := len(c.allPages(q)); got != 100 {
			t.Errorf("the query that began below the level finds %d events, want 100", got)
		}
		synctest.Wait()
		c.before = nil
		if got := len(c.allPages(c.find(text))); got != 200 {
			t.Errorf("the next query finds %d events, want 200", got)
		}
	})
}

// With equal timestamps, the merged row has the type of one write and the data of the other.
func TestLevelThatNoReplicaHasAlone(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		write := func(typ string, number int, missing ...int) {
			row := record.Row{Cells: []record.Cell{
				{Column: schema.EventsType, Timestamp: 1, Value: []byte(typ)},
				{Column: schema.EventsData, Timestamp: 1, Value: fmt.Appendf(nil, `{"body":"","severity_number":%d}`, number)},
			}}
			c.write(c.rowKey("s", idAt(0)), row.Append(nil), missing...)
		}
		write("INFO", 17, 1, 2)
		write("login", 13, 0)
		c.flush()
		o := c.options()
		o.Level = quorum.All
		c.wantCount(`{detected_level="error"}`, o, 1)
		c.wantCount(`{detected_level=~"info|warn"}`, o, 0)
	})
}
