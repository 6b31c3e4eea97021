package hotspot

import (
	"cmp"
	"slices"
)

const (
	// memoryMax limits the counts of one shard and period: about 2,000 partitions with short names.
	memoryMax = 256 << 10
	// entryBytes is what a partition takes beside its name.
	entryBytes = 100
)

// counts has the uses of one period. The zero value is empty.
type counts struct {
	tables map[uint32]*tableCounts
	memory int // of all tables
}

type tableCounts struct {
	partitions map[string]*use
	total      int64 // uses, with those of forgotten partitions
	memory     int
}

type use struct{ count, bytes int64 }

// importance keeps both the partitions with many small uses, and those with a few large ones.
func (u *use) importance() int64 { return u.count<<10 + u.bytes }

func (c *counts) add(table uint32, partition []byte, count, bytes int) {
	t := c.table(table)
	u := t.partitions[string(partition)]
	if u == nil {
		u = &use{}
		t.partitions[string(partition)] = u
		t.memory += entryBytes + len(partition)
		c.memory += entryBytes + len(partition)
	}
	u.count += int64(count)
	u.bytes += int64(bytes)
	t.total += int64(count)
	if c.memory > memoryMax {
		c.shrink()
	}
}

func (c *counts) table(id uint32) *tableCounts {
	if c.tables == nil {
		c.tables = map[uint32]*tableCounts{}
	}
	t := c.tables[id]
	if t == nil {
		t = &tableCounts{partitions: map[string]*use{}}
		c.tables[id] = t
	}
	return t
}

// shrink frees at least a quarter of the memory. All tables get the same allowance, so that a busy
// one does not push out the hot partitions of a quiet one.
func (c *counts) shrink() {
	for allowance := memoryMax / 2; c.memory > memoryMax*3/4; allowance /= 2 {
		for _, t := range c.tables {
			if t.memory > allowance {
				c.trim(t, allowance)
			}
		}
	}
}

// trim drops a table's least important partitions, until the rest fit into the allowance.
func (c *counts) trim(t *tableCounts, allowance int) {
	type ranked struct {
		name       string
		importance int64
	}
	all := make([]ranked, 0, len(t.partitions))
	for name, u := range t.partitions {
		all = append(all, ranked{name, u.importance()})
	}
	slices.SortFunc(all, func(a, b ranked) int { return cmp.Compare(a.importance, b.importance) })
	for i := 0; t.memory > allowance; i++ {
		c.drop(t, all[i].name)
	}
}

func (c *counts) forget(table uint32, matches func(partition string) bool) {
	t := c.tables[table]
	if t == nil {
		return
	}
	for name := range t.partitions {
		if matches(name) {
			c.drop(t, name)
		}
	}
}

func (c *counts) drop(t *tableCounts, name string) {
	delete(t.partitions, name)
	t.memory -= entryBytes + len(name)
	c.memory -= entryBytes + len(name)
}
