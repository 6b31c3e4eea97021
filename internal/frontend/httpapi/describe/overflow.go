package describe

import (
	"bytes"
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/namefilter"
	"github.com/dunlindb/dunlin/internal/query"
)

// This file completes the label sets that did not fit into a name. Every line of such a stream has
// the same moved labels, so one line is enough.

// maxOverflows limits the streams of which a request reads a line, since each costs a round.
const maxOverflows = 1000

// sentLabels takes the labels in the name of a listed stream, and may overwrite them. It returns the
// labels that the sender has sent, as far as the filter needs them, or nil if the stream is not selected.
func (c *Call) sentLabels(ctx context.Context, f namefilter.Filter, name []byte, inName []labelset.RawLabel) ([]labelset.RawLabel, error) {
	overflow := labelset.OverflowOf(inName...)
	if overflow == nil {
		logql.RenameListed(inName)
		return inName, nil
	}
	all := inName
	if f.Pick != namefilter.Values || overflow.Has(f.Label) || f.Program.SelectsByLine(name) {
		data, err := c.anyLine(ctx, name)
		if err != nil || data == nil {
			return nil, err
		}
		all = overflow.AppendMoved(inName, data)
		if !f.Program.MatchesMoved(inName, all) {
			return nil, nil
		}
	}
	all = slices.DeleteFunc(all, func(l labelset.RawLabel) bool { return string(l.Name) == labelset.OverflowLabel })
	slices.SortFunc(all, func(a, b labelset.RawLabel) int { return bytes.Compare(a.Name, b.Name) })
	logql.RenameListed(all)
	return all, nil
}

// isSelected reports whether the selector matches all labels of a listed stream.
func (c *Call) isSelected(ctx context.Context, f namefilter.Filter, name []byte) (bool, error) {
	if !f.Program.SelectsByLine(name) {
		return true, nil
	}
	inName, _ := labelset.AppendLabels(nil, name)
	sent, err := c.sentLabels(ctx, f, name, inName)
	return sent != nil, err
}

// anyLine returns the data of a listed stream's first line in the request's times. It returns nil
// if the lines have been deleted, or with a warning at the limit.
func (c *Call) anyLine(ctx context.Context, name []byte) ([]byte, error) {
	c.overflows++
	if c.overflows == maxOverflows+1 {
		c.warn("of the streams whose labels exceed limits.key_bytes, only %d were examined: use a narrower selector or a shorter time range", maxOverflows)
	}
	if c.overflows > maxOverflows {
		return nil, nil
	}
	program, err := c.selector(ctx, `{stream=~".+"}`)
	if err != nil {
		return nil, err
	}
	page, err := c.Engine.Logs(ctx, &query.LogsRequest{
		// There is no Hold, because the line is dropped before the next one is read.
		Options: query.Options{Table: c.Options.Table, Level: c.Options.Level, Readable: &query.Streams{Names: []string{string(name)}}},
		Program: program, From: c.Page.From, To: c.Page.To, Limit: 1,
	})
	if err != nil || len(page.Events) == 0 {
		return nil, err
	}
	return page.Events[0].Data, nil
}
