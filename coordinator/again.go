package coordinator

import (
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/wire"
)

// AppendAgain writes what groups have appended once more, at a place of now. It is for groups
// that were held as hints: those who follow the table have gone past their first places.
// Timestamps and births stay, so nothing comes back that was deleted.
//
// Where no quorum is alive one replica has to do. Else the hints behind these would not get to a
// replica that is back alone.
func (c *Coordinator) AppendAgain(ctx context.Context, groups []wire.Group) error {
	for _, level := range []quorum.Level{quorum.Quorum, quorum.One} {
		if lacking, err := c.appendAgain(ctx, groups, level); !lacking || err != nil {
			return err
		}
	}
	return errors.New("coordinator: append again: no replica is alive")
}

// appendAgain reports whether some rows were not sent, since too few of their replicas are alive.
func (c *Coordinator) appendAgain(ctx context.Context, groups []wire.Group, level quorum.Level) (lacking bool, err error) {
	w, err := c.NewWrite(ctx, WriteOptions{Level: level})
	if err != nil {
		return false, err
	}
	defer w.Release()
	w.terms.strict = true
	for i := range groups {
		if err := w.addAppends(&groups[i]); err != nil {
			return false, fmt.Errorf("coordinator: append again: %w", err)
		}
	}
	if err := w.placeAnew(ctx); err != nil {
		return false, err
	}
	result, err := c.Commit(ctx, w)
	if err != nil {
		return false, err
	}
	for _, g := range result.groups {
		if few, ok := errors.AsType[*quorum.UnavailableError](g.Err); ok && !few.Sent {
			lacking = true
		} else if g.Err != nil {
			return false, g.Err
		}
	}
	return lacking, nil
}

// addAppends adds the rows of a group that those get who follow its table.
func (w *Write) addAppends(g *wire.Group) error {
	w.born = min(w.born, g.Born)
	for rest := g.Entries; len(rest) > 0; {
		key, fragment, next, err := record.NextEntry(rest)
		if err != nil {
			return err
		}
		k, err := record.ParseKey(key)
		if err != nil {
			return err
		}
		if t := w.terms.view.Table(k.Table); t != nil && t.AppendOnly && k.Space != record.SpacePaxos && !record.Frees(k.Space, fragment) {
			_, _ = w.Add(t, k.Token, key, fragment) // it fitted before; what is retired by now comes to nobody
		}
		rest = next
	}
	return nil
}
