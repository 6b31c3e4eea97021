package query

import (
	"context"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/peer/namefilter"
)

// absentPagesMax limits the listing of absentLabels to about a million names.
const absentPagesMax = 8

// absentLabels returns those of the program's SoughtLabels that no selected stream has in its name.
// For {app="cart"} | trace_id="4bf92f35", that is usually trace_id. The value must then stand in a
// line's data, and replicas skip the packs that lack it.
//
// A listing at the query's level has each stream that the query must see. A stream that appears later
// has only writes that were acknowledged after the query began. An unfinished listing proves nothing,
// and that is no error.
func (s *scan) absentLabels(ctx context.Context) []string {
	program, streams := s.request.Program, s.request.Streams
	absent := program.SoughtLabels()
	for _, name := range streams.Names {
		absent = withoutLabelsOf(absent, []byte(name))
	}
	request := coordinator.ListRequest{Table: s.Table, Level: &s.Level}
	for prefixes, pages := streams.Prefixes, 0; len(prefixes) > 0 && len(absent) > 0; pages++ {
		if pages == absentPagesMax {
			return nil
		}
		request.Prefix, request.MaxRows = []byte(prefixes[0]), len(absent)
		request.Filter = namefilter.Filter{Program: program, Pick: namefilter.Bearers, Label: strings.Join(absent, " ")}.Encode()
		page, err := s.Coordinator.List(ctx, &request)
		if err != nil {
			return nil
		}
		for _, stream := range page.Partitions {
			absent = withoutLabelsOf(absent, stream.Name)
		}
		request.After = page.Next
		if page.Next == nil {
			prefixes = prefixes[1:]
		}
	}
	return absent
}

func withoutLabelsOf(names []string, stream []byte) []string {
	return slices.DeleteFunc(names, func(name string) bool {
		labels, _ := labelset.AppendLabels(nil, stream)
		return labelset.Value(labels, name) != nil
	})
}
