package headroom

import (
	"fmt"
	"math"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// spareBytesMax limits the hundredth of a volume that is left for the writes of others.
const spareBytesMax = 256 << 20

// status is what this package reads of admin.Status, which lies in a higher layer.
type status struct {
	Members []struct {
		ID   string `json:"id"`
		Disk volume `json:"disk"`
	} `json:"members"`
	Tables []struct {
		Name      string           `json:"name"`
		SizeLimit client.SizeLimit `json:"size_limit"`
	} `json:"tables"`
}

// volume is a member's disk. Total is 0 if the member has not reported.
type volume struct {
	Free  int64 `json:"free_bytes"`
	Total int64 `json:"total_bytes"`
}

func (v volume) used() int64 { return v.Total - v.Free }

// limit is a table's size limit. The zero value is no limit.
type limit struct {
	table   string
	percent int
}

func (l limit) String() string { return fmt.Sprintf("the size limit of %s (%d%%)", l.table, l.percent) }

// lowestLimit is the limit that acts first. Every table counts, because all share the disks.
func (s *status) lowestLimit() (lowest limit) {
	for _, t := range s.Tables {
		percent := t.SizeLimit.MaxDiskPercent
		inForce := percent > 0 && !t.SizeLimit.Suspended
		if inForce && (lowest.percent == 0 || percent < lowest.percent) {
			lowest = limit{table: t.Name, percent: percent}
		}
	}
	return lowest
}

// measurement is a volume that has the load's first written bytes.
type measurement struct {
	volume
	written int64
}

// disks has the last measurement of each member, by id.
type disks map[string]measurement

// with returns the measurements of a status. A silent member keeps its last one, so that the writes
// which it will get as hints count against it.
func (d disks) with(s *status, written int64) disks {
	next := disks{}
	for _, m := range s.Members {
		next[m.ID] = d[m.ID]
		if m.Disk.Total > 0 {
			next[m.ID] = measurement{volume: m.Disk, written: written}
		}
	}
	return next
}

// allowance is how many bytes the load may have written in all, and why no more.
type allowance struct {
	bytes  int64
	limit  limit
	reason string
}

var unlimited = allowance{bytes: math.MaxInt64}

// allow works out the allowance under a limit. It is a pure function.
func (d disks) allow(l limit) allowance {
	least := allowance{bytes: math.MaxInt64, limit: l}
	unknown := 0
	for id, m := range d {
		if m.Total == 0 {
			unknown++
			continue
		}
		spare := min(m.Total/100, spareBytesMax)
		room := m.Total/100*int64(l.percent) - spare - m.used()
		bytes := m.written + room
		if room <= 0 {
			bytes = 0
		}
		if bytes < least.bytes {
			least.bytes = bytes
			least.reason = fmt.Sprintf("%s leaves too little room on node %s, whose disk is %d%% full", l, units.ShortID(id), m.used()*100/m.Total)
		}
	}
	// A limit deletes nothing for the disk of one member among several.
	if unknown >= min(2, len(d)) {
		return allowance{limit: l, reason: fmt.Sprintf("%s is in force, and %d of %d members do not report their disks", l, unknown, len(d))}
	}
	return least
}
