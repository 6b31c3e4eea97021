package query

import (
	"cmp"
	"context"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/query/seen"
)

// This file joins the search of the past and the tail of "dunlin query --follow".
//
// The tail settles first: its first watermark says that the search will find every event that the
// tail leaves out. The search runs next, and then the tail continues from that watermark. Events
// that both find, or that come again after the loss of a node, are printed once.

// matchOutput gets the matches, the oldest first.
type matchOutput interface {
	Add(client.Match) error
	// CaughtUp is called once, after the matches of the past.
	CaughtUp(found int) error
	// Mark is called after the new matches before each watermark.
	Mark(*client.Mark) error
}

// searchAndFollow prints the newest o.Limit matches since o.From, and then new matches until an error, or the
// end of ctx. The search has no end, since the tail will not bring a stored event of a fast clock.
func searchAndFollow(ctx context.Context, c *client.Client, logql string, o client.QueryOptions, out matchOutput) error {
	// A batch is what can come again, so the set must know all of it.
	tail := client.TailOptions{Query: logql, Tenant: o.Tenant, Level: o.Level, After: "settled", Batch: seen.Recent / 2}
	for x, err := range c.Tail(ctx, tail) {
		if err != nil {
			return err
		}
		if x.Mark != nil {
			tail.After = x.Mark.After
			break
		}
	}
	printed := seen.New()
	if err := printPast(ctx, c, logql, o, printed, out); err != nil {
		return err
	}
	return printNew(ctx, c, tail, printed, out)
}

func printPast(ctx context.Context, c *client.Client, logql string, o client.QueryOptions, printed *seen.Set, out matchOutput) error {
	o.To, o.Desc = event.MaxTime, o.Limit > 0
	var newest []client.Match
	found := 0
	for m, err := range c.Query(ctx, logql, o) {
		if err != nil {
			return err
		}
		found++
		printed.AddHistory(m.Stream, m.ID)
		if o.Desc {
			newest = append(newest, m)
		} else if err := out.Add(m); err != nil {
			return err
		}
	}
	if err := addInOrder(newest, out); err != nil {
		return err
	}
	return out.CaughtUp(found)
}

// printNew sorts the events between two watermarks, which come stream by stream.
func printNew(ctx context.Context, c *client.Client, tail client.TailOptions, printed *seen.Set, out matchOutput) error {
	var unmarked []client.Match
	for x, err := range c.Tail(ctx, tail) {
		switch {
		case err != nil:
			return cmp.Or(addInOrder(unmarked, out), err)
		case x.Mark != nil:
			if err := addInOrder(unmarked, out); err != nil {
				return err
			}
			if err := out.Mark(x.Mark); err != nil {
				return err
			}
			unmarked = nil
		case printed.AddLive(x.Stream, x.ID):
			unmarked = append(unmarked, client.Match{Event: x.Event, Line: x.Line, Error: x.Error})
		}
	}
	return nil
}

func addInOrder(matches []client.Match, out matchOutput) error {
	slices.SortFunc(matches, func(a, b client.Match) int {
		first, _ := event.ParseID(a.ID) // nodes send only valid ids
		second, _ := event.ParseID(b.ID)
		return cmp.Or(first.Compare(second), cmp.Compare(a.Stream, b.Stream))
	})
	for _, m := range matches {
		if err := out.Add(m); err != nil {
			return err
		}
	}
	return nil
}
