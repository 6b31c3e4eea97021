package survey

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
)

// Measure is what partitions are ranked by.
type Measure string

// The measures.
const (
	Writes       Measure = "writes" // rows a second
	WrittenBytes Measure = "written-bytes"
	Reads        Measure = "reads"
	Size         Measure = "size"
)

const (
	// memberMost is how many partitions a member lists at least. The sum of a partition's reads needs its
	// figure also from the members on which it is not among the first.
	memberMost = 200
	// namesBytes limits the names in a member's list, and in the result.
	namesBytes = 1 << 20
)

// topQuestion asks a member for its heaviest partitions. Release 0.8 responds to it with an error.
type topQuestion struct {
	Table uint32  `json:"table"` // 0: all
	By    Measure `json:"by"`
	Most  int     `json:"most"`
}

// heavyQuestion is the question of release 0.8, which knows only the writes and sizes of a table with windows.
type heavyQuestion struct {
	Table   uint32 `json:"table"`
	Written bool   `json:"written"`
	Most    int    `json:"most"`
}

func (q heavyQuestion) asTop() topQuestion {
	if q.Written {
		return topQuestion{Table: q.Table, By: WrittenBytes, Most: q.Most}
	}
	return topQuestion{Table: q.Table, By: Size, Most: q.Most}
}

// Top lists the heaviest partitions of a table ("keyspace.table"), or of all tables if it is empty.
// All figures are estimates, by the members that respond. The error may be a *schema.NotFoundError.
func (k *Surveyor) Top(ctx context.Context, table string, by Measure, most int) (client.Top, error) {
	v := k.env.View()
	if v == nil {
		return client.Top{}, errNoMember
	}
	q, err := askForTop(v, table, by, max(most, memberMost))
	if err != nil {
		return client.Top{}, err
	}
	replies, err := ask[[]wire.Weight](ctx, k, q)
	if err != nil {
		return client.Top{}, err
	}
	top := client.Top{Partitions: []client.TopPartition{}}
	var all []wire.Weight
	for _, r := range replies {
		weights, err := r.Get()
		if err != nil {
			top.Missing = append(top.Missing, r.Member.String())
		}
		for _, w := range weights {
			w.Table = cmp.Or(w.Table, q.Top.Table)
			all = append(all, w)
		}
	}
	for _, w := range by.first(v, by.combine(all), most) {
		top.Partitions = append(top.Partitions, describe(v.Table(w.Table), w))
	}
	return top, nil
}

func askForTop(v *schema.View, table string, by Measure, most int) (question, error) {
	q := question{Top: &topQuestion{By: by, Most: most}}
	if table == "" {
		return q, nil
	}
	keyspace, name, _ := strings.Cut(table, ".")
	t := v.TableNamed(keyspace, name)
	if t == nil {
		return q, &schema.NotFoundError{Table: table}
	}
	q.Top.Table = t.ID
	if t.Windowed() && by != Reads {
		q.Heavy = &heavyQuestion{Table: t.ID, Written: by != Size, Most: most}
	}
	return q, nil
}

func (k *Surveyor) localTop(ctx context.Context, q topQuestion) (all []wire.Weight, err error) {
	v := k.env.View()
	switch {
	case v == nil:
		err = errNoMember
	case (q.By == Writes || q.By == WrittenBytes) && k.env.Writes != nil:
		all = weightsOf(k.env.Writes.Loads(q.Table))
	case q.By == Reads && k.env.Reads != nil:
		all = weightsOf(k.env.Reads.Loads(q.Table))
	case q.By == Size && k.env.Largest != nil:
		all, err = k.env.Largest(ctx, q.Table)
	default:
		err = fmt.Errorf("survey: this node does not rank partitions by %q", q.By)
	}
	if err != nil {
		return nil, err
	}
	return q.By.first(v, all, q.Most), nil
}

func weightsOf(loads []hotspot.Load) []wire.Weight {
	all := make([]wire.Weight, len(loads))
	for i, l := range loads {
		all[i] = wire.Weight{Table: l.Table, Partition: []byte(l.Partition), Rows: l.Count, Bytes: l.Bytes}
	}
	return all
}

// forgetReads keeps the reads that preceded an erasure, such as its preview, from naming what it erases.
func (k *Surveyor) forgetReads(table uint32, erases func(partition string) bool) {
	if k.env.Reads != nil {
		k.env.Reads.Forget(table, erases)
	}
}

func (by Measure) of(w wire.Weight) float64 {
	if by == Writes || by == Reads {
		return w.Rows
	}
	return w.Bytes
}

// combine makes one figure of the members' figures for each partition. A read has one coordinator, so
// reads are added up. Each replica has all writes and rows, so of those the largest figure counts.
func (by Measure) combine(all []wire.Weight) []wire.Weight {
	type key struct {
		table     uint32
		partition string
	}
	combined := map[key]wire.Weight{}
	for _, w := range all {
		at := key{w.Table, string(w.Partition)}
		before := combined[at]
		if by == Reads {
			w.Rows += before.Rows
			w.Bytes += before.Bytes
		}
		if by.of(w) >= by.of(before) {
			combined[at] = w
		}
	}
	return slices.Collect(maps.Values(combined))
}

// first returns the heaviest partitions of online tables, in order. It changes all.
func (by Measure) first(v *schema.View, all []wire.Weight, most int) []wire.Weight {
	all = slices.DeleteFunc(all, func(w wire.Weight) bool {
		t := v.Table(w.Table)
		return t == nil || t.Offline != nil
	})
	slices.SortFunc(all, func(a, b wire.Weight) int {
		return cmp.Or(cmp.Compare(by.of(b), by.of(a)), cmp.Compare(a.Table, b.Table), slices.Compare(a.Partition, b.Partition))
	})
	bytes := 0
	for i, w := range all {
		bytes += len(w.Partition)
		if i >= most || bytes > namesBytes {
			return all[:i]
		}
	}
	return all
}
