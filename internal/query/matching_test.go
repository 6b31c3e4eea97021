package query

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

func (c *cluster) find(text string) *LogsRequest { return c.logs(text, MaxPageEvents) }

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
				with := c.allPages(c.find(everything + " |= " + logql.Quote(text)))
				without := c.allPages(c.find(everything + " != " + logql.Quote(text)))
				if len(with) != 1 || len(without) != others {
					t.Errorf("%q, sealed %v: |= finds %d, want 1; != finds %d, want %d", text, sealed, len(with), len(without), others)
				}
			}
		})
	}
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
