package describe

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/namefilter"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// This file has the routes of the pickers: labels, their values, and series.

// maxListedStreams limits the names of ordinary streams among the values of the label stream.
const maxListedStreams = 10_000

const (
	// usersStreams leaves out the streams that Dunlin itself writes, such as that of refused lines.
	usersStreams = `{stream=~".+", stream!~"dunlin/.*"}`
	// noLabelSets keeps pushed lines from crowding the ordinary events out of a sample.
	noLabelSets = `{stream=~".+", stream!~"loki/[^/]+/[^/]+/\\{.+\\}"}`
)

// onLabels returns the selectors of label sets.
func (c *Call) onLabels(ctx context.Context) ([]*logql.Program, error) {
	if !c.Unselected {
		return slices.DeleteFunc(slices.Clone(c.Programs), func(p *logql.Program) bool { return !p.OnLabels() }), nil
	}
	program, err := c.selector(ctx, c.ofTenant())
	return []*logql.Program{program}, err
}

// onNames returns the selectors whose streams have the labels stream, type and detected_level.
func (c *Call) onNames(ctx context.Context) ([]*logql.Program, error) {
	if !c.Unselected {
		return slices.DeleteFunc(slices.Clone(c.Programs), (*logql.Program).OnLabels), nil
	}
	if offered, err := c.offersOrdinary(ctx); !offered || err != nil {
		return nil, err
	}
	program, err := c.selector(ctx, noLabelSets)
	return []*logql.Program{program}, err
}

// offersOrdinary decides for a request without a selector. A team that only pushes sees only its
// labels, as in Loki. That is a tenant with label sets, or a user who can read no ordinary stream.
func (c *Call) offersOrdinary(ctx context.Context) (bool, error) {
	switch pushed, err := c.HasPushed(ctx, ""); {
	case err != nil:
		return false, err
	case !pushed:
		return true, nil
	case c.Tenant != "":
		return false, nil
	}
	return c.exists(ctx, usersStreams, namefilter.Ordinary)
}

// eachLabelSet visits the labels of the selected label sets that have an event in the request's times.
func (c *Call) eachLabelSet(ctx context.Context, pick namefilter.Pick, into *set, visit func([]labelset.RawLabel) error) error {
	programs, err := c.onLabels(ctx)
	var labels []labelset.RawLabel
	for i := 0; err == nil && i < len(programs) && !into.cut; i++ {
		filter := namefilter.Filter{Program: programs[i], Pick: pick, Label: c.Name}
		err = c.list(ctx, listing{Filter: filter, inTimes: true}, func(name []byte) (bool, error) {
			labels, _ = labelset.AppendLabels(labels[:0], name)
			sent, err := c.sentLabels(ctx, filter, name, labels)
			if err != nil || sent == nil {
				return true, err
			}
			err = visit(sent)
			return !into.cut, err
		})
	}
	return err
}

// newestEvents returns a sample of the selectors on names, and warns of its limits.
func (c *Call) newestEvents(ctx context.Context) ([]query.Event, error) {
	programs, err := c.onNames(ctx)
	if err != nil || len(programs) == 0 {
		return nil, err
	}
	events, cutAt, err := c.sample(ctx, programs)
	if err != nil {
		return nil, err
	}
	if cutAt > 0 {
		c.warn("only the newest %d events were examined", cutAt)
	}
	if !c.OnLabels() {
		c.warnings = append(c.warnings, c.Explain(events)...)
	}
	return events, nil
}

func (c *Call) labels(ctx context.Context) (any, error) {
	names := c.newSet()
	err := c.eachLabelSet(ctx, namefilter.Labels, names, func(labels []labelset.RawLabel) (err error) {
		for i := 0; err == nil && i < len(labels); i++ {
			err = names.add(labels[i].Name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	c.warnIfCut(names, "labels")
	programs, err := c.onNames(ctx)
	if len(programs) == 0 {
		return loki.NewList(names.sorted()), err
	}
	return loki.NewList(union(names.sorted(), c.LabelNames())), err
}

func union(a, b []string) []string {
	all := append(a, b...)
	slices.Sort(all)
	return slices.Compact(all)
}

func (c *Call) values(ctx context.Context) (any, error) {
	values := c.newSet()
	err := c.eachLabelSet(ctx, namefilter.Values, values, func(labels []labelset.RawLabel) error {
		return values.add(labelset.Value(labels, c.Name))
	})
	if err != nil {
		return nil, err
	}
	c.warnIfCut(values, "values")
	ordinary, err := c.ordinaryValues(ctx)
	if len(ordinary) == 0 {
		return loki.NewList(values.sorted()), err
	}
	return loki.NewList(union(values.sorted(), ordinary)), err
}

func (c *Call) ordinaryValues(ctx context.Context) ([]string, error) {
	switch {
	case c.Name == "stream":
		return c.streamNames(ctx)
	case c.Name != "type" && c.Name != "detected_level" && c.Unselected:
		return nil, nil // a sample would cost a scan, and find nothing
	}
	events, err := c.newestEvents(ctx)
	return c.ValuesOf(events, c.Name), err
}

// streamNames lists the streams of the selectors on names, whatever the times and types of their events.
func (c *Call) streamNames(ctx context.Context) ([]string, error) {
	programs, err := c.onNames(ctx)
	pick := namefilter.Streams
	if c.Unselected && len(programs) > 0 {
		programs, pick = c.Programs, namefilter.Ordinary // that is cheaper than a regular expression
	}
	names := c.newSet()
	for i := 0; err == nil && i < len(programs); i++ {
		err = c.list(ctx, listing{Filter: namefilter.Filter{Program: programs[i], Pick: pick}}, func(name []byte) (bool, error) {
			err := names.add(name)
			return len(names.items) <= maxListedStreams && !names.cut, err
		})
	}
	sorted := names.sorted()
	if len(sorted) > maxListedStreams || names.cut {
		sorted = sorted[:min(len(sorted), maxListedStreams)]
		c.warn("only %d streams are listed", len(sorted))
	}
	return sorted, err
}

func (c *Call) series(ctx context.Context) (any, error) {
	objects := c.newSet()
	var object []byte
	err := c.eachLabelSet(ctx, namefilter.LabelSets, objects, func(labels []labelset.RawLabel) error {
		object = loki.AppendLabelSet(object[:0], labels)
		return objects.add(object)
	})
	if err != nil {
		return nil, err
	}
	c.warnIfCut(objects, "series")
	var series []any
	for _, object := range objects.sorted() {
		series = append(series, json.RawMessage(object))
	}
	events, err := c.newestEvents(ctx)
	for _, labels := range c.SeriesOf(events) {
		series = append(series, labels)
	}
	return loki.NewList(series), err
}

type detectedLabel struct {
	Label       string `json:"label"`
	Cardinality int    `json:"cardinality"`
}

// cardinalities counts the values of each label. It keeps a hash in place of each value.
type cardinalities struct {
	seen   *set
	seed   maphash.Seed
	counts map[string]int
}

func (n *cardinalities) add(name, value []byte) error {
	pair := [2]uint64{maphash.Bytes(n.seed, name), maphash.Bytes(n.seed, value)}
	key := binary.LittleEndian.AppendUint64(nil, maphash.Comparable(n.seed, pair))
	if _, known := n.counts[string(name)]; !known {
		if err := n.seen.add(name); err != nil { // pays for the entry in counts
			return err
		}
	}
	if n.seen.has(key) || n.seen.cut {
		return nil
	}
	n.counts[string(name)]++
	return n.seen.add(key)
}

func (c *Call) detectedLabels(ctx context.Context) (any, error) {
	n := cardinalities{seen: c.newSet(), seed: maphash.MakeSeed(), counts: map[string]int{}}
	err := c.eachLabelSet(ctx, namefilter.Pairs, n.seen, func(labels []labelset.RawLabel) (err error) {
		for i := 0; err == nil && i < len(labels); i++ {
			err = n.add(labels[i].Name, labels[i].Value)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	events, err := c.newestEvents(ctx)
	for _, labels := range c.SeriesOf(events) {
		for name, value := range labels {
			addErr := n.add([]byte(name), []byte(value))
			err = cmp.Or(err, addErr)
		}
	}
	if n.seen.cut {
		c.warn("the labels have too many values to count, so some labels or values are missing: use a narrower selector or a shorter time range")
	}
	detected := []detectedLabel{}
	for _, name := range slices.Sorted(maps.Keys(n.counts)) {
		detected = append(detected, detectedLabel{name, n.counts[name]})
	}
	return map[string]any{"detectedLabels": detected}, err
}

func (c *Call) fields(ctx context.Context) (any, error) {
	events, _, err := c.sample(ctx, c.Programs)
	if c.Route == loki.Fields {
		return map[string]any{"fields": c.FieldsOf(events, c.Items), "limit": c.Items}, err
	}
	return map[string]any{"values": c.FieldValuesOf(events, c.Name, c.Items), "limit": c.Items}, err
}
