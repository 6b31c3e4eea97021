package main

import (
	"context"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

func (c *fakeCluster) Top(_ context.Context, table string, by survey.Measure, most int) (top client.Top, err error) {
	switch {
	case table == "dunlin.events" && by == survey.WrittenBytes:
		top.Partitions = []client.TopPartition{{Stream: "harbour/tugs", Count: 1250.4, Bytes: 300 << 10}, {Stream: "pilots", Count: .25, Bytes: 40}}
	case table == "dunlin.events" && by == survey.Size:
		top.Partitions = []client.TopPartition{{Table: table, Stream: "harbour/tugs", Count: 9e6, Bytes: 3 << 30}}
	case table == "" && by == survey.Reads:
		top.Missing = []string{c.members[2].ID}
		top.Partitions = []client.TopPartition{
			{Table: "dunlin.kv", Bucket: "carts", Key: "a b", Count: 30, Bytes: 2048},
			{Table: "shop.orders", Where: "id = '\x1b[2J\n'", Count: 2.5, Bytes: 100},
			{Table: "dunlin.events", Stream: "pilots", Count: 1},
		}[:most]
	default:
		err = &schema.NotFoundError{Table: table}
	}
	return top, err
}

func TestTop(t *testing.T) {
	f := newFakeCluster()
	for line, want := range map[string]string{
		"top --by reads --limit 2": `TABLE        PARTITION         ABOUT READS/S  BYTES/S
dunlin.kv    'carts' 'a b'     30             2.0 KiB/s
shop.orders  id = '\x1b[2J\n'  2.5            100 B/s
`,
		"top dunlin.events --by size": `TABLE          PARTITION     ABOUT ROWS  SIZE
dunlin.events  harbour/tugs  9000000     3.0 GiB
`,
	} {
		out, loud, err := f.command(t, line)
		if err != nil || out != want {
			t.Errorf("%s: %v\n%s\nwant\n%s", line, err, out, want)
		}
		if strings.Contains(loud, f.members[2].ID[:8]) != strings.Contains(line, "reads") {
			t.Errorf("%s says of missing members: %q", line, loud)
		}
	}
	for line, want := range map[string]string{
		"top --by colour": "give writes, reads or size", "top --limit 0": "give at least 1", "top --limit 1001": "from 1 to 1000", "top no.such": "no.such",
		"top carts": "there is no table carts: write a table as KEYSPACE.TABLE; buckets are in dunlin.kv, and streams in dunlin.events",
	} {
		if _, _, err := f.command(t, line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
