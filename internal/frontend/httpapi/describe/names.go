package describe

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/namefilter"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// This file reads the index of names.

// listing says which streams to visit. Only those that the user may read are visited.
type listing struct {
	namefilter.Filter
	inTimes bool // a stream needs an event in the request's times, and not just any event
	first   bool // one stream is enough
}

// pageNames is above the streams that a replica checks for one page, so that little of its work is discarded.
const pageNames = 4000

// visitor takes the name of a stream, and reports whether it wants more.
type visitor func(name []byte) (more bool, err error)

// list visits streams. With a pick of labels, it may visit several streams for one value.
func (c *Call) list(ctx context.Context, l listing, visit visitor) error {
	request := coordinator.ListRequest{Table: c.Options.Table, Level: &c.Options.Level, MaxRows: pageNames, Filter: l.Encode()}
	if l.first {
		request.MaxRows = 1
	}
	if l.inTimes {
		span := round.Between(c.Page.From, c.Page.To)
		if l.Program.OnLabels() || l.Pick >= namefilter.LabelSets {
			span = round.LinesBetween(c.Page.From, c.Page.To)
		}
		suffixes, err := span.Suffixes(&c.Options.Table.Shape)
		if err != nil || span.Empty() {
			return err
		}
		request.Span = suffixes
	}
	streams := round.Select(l.Program, c.Options.Readable)
	for _, name := range streams.Names {
		if more, err := c.listName(ctx, request, name, visit); !more || err != nil {
			return err
		}
	}
	for _, prefix := range streams.Prefixes {
		if more, err := c.listPrefix(ctx, request, prefix, visit); !more || err != nil {
			return err
		}
	}
	return nil
}

func (c *Call) listName(ctx context.Context, request coordinator.ListRequest, name string, visit visitor) (more bool, err error) {
	request.Prefix, request.MaxRows = []byte(name), 1 // a name is the first of those that begin with it
	page, err := c.Lister.List(ctx, &request)
	if err != nil {
		return false, err
	}
	if len(page.Partitions) == 0 || string(page.Partitions[0].Name) != name {
		return true, nil
	}
	return visit(request.Prefix)
}

func (c *Call) listPrefix(ctx context.Context, request coordinator.ListRequest, prefix string, visit visitor) (more bool, err error) {
	request.Prefix = []byte(prefix)
	for {
		page, err := c.Lister.List(ctx, &request)
		if err != nil {
			return false, err
		}
		for _, stream := range page.Partitions {
			if more, err := visit(stream.Name); !more || err != nil {
				return false, err
			}
		}
		if page.Next == nil {
			return true, nil
		}
		request.After = page.Next
		c.furtherPages++
	}
}

// exists reports whether a selector has a stream with an event of any time.
func (c *Call) exists(ctx context.Context, selector string, pick namefilter.Pick) (found bool, err error) {
	program, err := c.selector(ctx, selector)
	if err != nil {
		return false, err
	}
	err = c.list(ctx, listing{Filter: namefilter.Filter{Program: program, Pick: pick}, first: true}, func([]byte) (bool, error) {
		found = true
		return false, nil
	})
	return found, err
}

// ofTenant selects the streams under the prefix of the request's tenant.
func (c *Call) ofTenant() string {
	return "{stream=~" + logql.Quote(regexp.QuoteMeta(labelset.Prefix(c.Tenant))+".*") + "}"
}

// HasPushed reports whether the user may read a label set of the tenant that has a label, or any
// label set for "". It ignores the times, and so usually ends at the first name.
func (c *Call) HasPushed(ctx context.Context, label string) (bool, error) {
	if label == "" {
		return c.exists(ctx, c.ofTenant(), namefilter.LabelSets)
	}
	return c.exists(ctx, "{"+label+`=~".+"}`, namefilter.Streams)
}

// HasStream reports whether the user may read a stream of a selector. It ignores the times too, except
// for a stream whose selected label has overflowed: only a line can show that label's value.
func (c *Call) HasStream(ctx context.Context, selector string) (found bool, err error) {
	program, err := c.selector(ctx, selector)
	if err != nil {
		return false, err
	}
	filter := namefilter.Filter{Program: program, Pick: namefilter.Streams}
	err = c.list(ctx, listing{Filter: filter, first: true}, func(name []byte) (more bool, err error) {
		found, err = c.isSelected(ctx, filter, name)
		return !found, err
	})
	return found, err
}

// maxListBytes limits the memory of a list. It has room for 100,000 values of 36 bytes, or for 20,000
// label sets of Kubernetes.
const maxListBytes = 8 << 20

// itemOverhead is the memory of an item apart from its text.
const itemOverhead = 40

// set is the distinct items of a response.
type set struct {
	hold  func(bytes int) error
	items map[string]struct{}
	bytes int
	held  int
	cut   bool // an item did not fit
}

func (c *Call) newSet() *set { return &set{hold: c.Options.Hold, items: map[string]struct{}{}} }

func (s *set) has(item []byte) bool {
	_, found := s.items[string(item)]
	return found
}

// add ignores an empty item, and sets cut if the item does not fit.
func (s *set) add(item []byte) error {
	const step = 32 << 10
	size := len(item) + itemOverhead
	switch {
	case len(item) == 0, s.has(item):
		return nil
	case s.bytes+size > maxListBytes:
		s.cut = true
		return nil
	}
	s.items[string(item)] = struct{}{}
	s.bytes += size
	if s.bytes <= s.held {
		return nil
	}
	more := s.bytes - s.held + step
	s.held += more
	return s.hold(more)
}

func (s *set) sorted() []string { return slices.Sorted(maps.Keys(s.items)) }

// warnIfCut says that a list is incomplete. The items are called what.
func (c *Call) warnIfCut(s *set, what string) {
	if s.cut {
		c.warn("only %d %s are listed, because a list may take %d MiB: use a narrower selector or a shorter time range. "+
			"dunlin doctor names a label with too many values", len(s.items), what, maxListBytes>>20)
	}
}
