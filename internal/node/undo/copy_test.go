package undo

import (
	"testing"

	"github.com/dunlindb/dunlin/coordinator"
)

func TestTrim(t *testing.T) {
	partition := func(key string, rows int) coordinator.Partition {
		p := coordinator.Partition{Key: []byte(key)}
		for i := range rows {
			p.Rows = append(p.Rows, coordinator.Row{Suffix: []byte{byte(i)}})
		}
		return p
	}
	for _, c := range []struct{ size, partitions, lastRows int }{{100, 3, 1}, {32, 3, 1}, {20, 2, 3}, {0, 1, 1}} {
		page := &coordinator.ScanResult{Partitions: []coordinator.Partition{partition("aaaa", 2), partition("bbbb", 5), partition("cccc", 1)}}
		trim(page, c.size)
		last := page.Partitions[len(page.Partitions)-1]
		if len(page.Partitions) != c.partitions || len(last.Rows) != c.lastRows || page.More != (c.partitions < 3) {
			t.Errorf("%d bytes: %+v", c.size, page)
		}
		if page.More && (string(page.End.Partition) != string(last.Key) || page.End.Suffix[0] != byte(c.lastRows-1)) {
			t.Errorf("%d bytes: the page ends at %+v", c.size, page.End)
		}
	}
}
