package antientropy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/order"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// keyBytes is about the least that a row takes. It turns Config.WholeBytes into a number of keys.
const keyBytes = 64

// agenda is the parts that a session has yet to compare, to pull, and to have the peer pull.
type agenda struct{ open, wanted, offered []message.Part }

// exchange works off an agenda in turns: it compares until many keys differ, and then moves the rows
// of the partitions that were compared in all their leaves. A turn also ends after some time: what it
// has found is forgotten if the session breaks off.
func (s *session) exchange(ctx context.Context, todo agenda) error {
	for {
		began := order.Sort(todo.open)
		front, until := began, time.Now().Add(s.a.cfg.CallTimeout)
		for keys := 0; len(todo.open) > 0 && keys < s.a.cfg.WholeBytes/keyBytes; front = order.Sort(todo.open) {
			if front != began && time.Now().After(until) {
				break
			}
			found, err := s.compare(ctx, &todo)
			if err := s.readable(err); err != nil {
				return err
			}
			keys += found
		}
		if front == began && front != order.End { // one partition has filled the turn
			if front = front.Next(); s.whole {
				s.a.metrics.divided.Inc()
			}
		}
		var wanted, offered []message.Part
		wanted, todo.wanted = order.Split(todo.wanted, front)
		offered, todo.offered = order.Split(todo.offered, front)
		if err := s.move(ctx, wanted, offered); err != nil || front == order.End {
			return err
		}
	}
}

// compare compares the next keys of the first open part, and returns how many differ. After an
// error the part is off the agenda.
func (s *session) compare(ctx context.Context, todo *agenda) (keys int, err error) {
	p := todo.open[0]
	todo.open = todo.open[1:]
	ours, err := s.a.reader.list(ctx, s.subject.Urgent, p, s.ownForm())
	if err != nil {
		return 0, err
	}
	if len(ours.keys) == 0 && ours.through == nil { // what is left is only there
		todo.wanted = append(todo.wanted, p)
		return 0, nil
	}
	var d compared
	if !s.whole && s.a.Incoming.mayPullAgain(s.change, ours.bytes) {
		d, err = s.takeAll(ctx, p, &ours)
	} else {
		d, err = s.a.compare(ctx, s.peer, s.subject, p, &ours)
	}
	if err != nil {
		return 0, err
	}
	p.Through = slices.Clone(d.through) // not to keep the answer
	if p.Hashes = message.Hashes(d.wanted); len(p.Hashes) > 0 {
		todo.wanted = append(todo.wanted, p)
	}
	if p.Hashes = message.Hashes(d.offered); len(p.Hashes) > 0 {
		todo.offered = append(todo.offered, p)
	}
	if p.Through != nil {
		todo.open = append(todo.open, message.Part{Leaf: p.Leaf, After: p.Through})
	}
	return max(len(d.wanted), len(d.offered)), nil
}

// takeAll compares a list of this node's keys by pulling all that the peer has among them. A
// range that is new here has only what clients have just written, and so the peer reads its rows once.
func (s *session) takeAll(ctx context.Context, p message.Part, ours *keys) (c compared, err error) {
	if c.through = ours.through; c.through != nil {
		p.Through = c.through
	}
	c.offered = ours.keys
	_, err = s.takeAnd(ctx, []message.Part{p}, func(page *page, _ []message.Part) {
		c.offered = message.Missing(c.offered, page.Keys)
	})
	return c, err
}

// move has both sides pull. Who lacks more heads is first, and then sends no rows that these hide.
func (s *session) move(ctx context.Context, wanted, offered []message.Part) error {
	if len(wanted)+len(offered) > 0 {
		if err := s.awaitWrites(ctx); err != nil {
			return err
		}
	}
	if headsIn(offered) > headsIn(wanted) {
		return graver(s.each(ctx, offered, s.offer), s.each(ctx, wanted, s.take))
	}
	return graver(s.each(ctx, wanted, s.take), s.each(ctx, offered, s.offer))
}

func headsIn(parts []message.Part) (n int) {
	for _, p := range parts {
		if p.Leaf.Space == record.SpaceHeads {
			n += max(len(p.Hashes), 1)
		}
	}
	return n
}

// take pulls parts.
func (s *session) take(ctx context.Context, parts []message.Part) (rest []message.Part, err error) {
	return s.takeAnd(ctx, parts, s.copies.add)
}

// takeAnd pulls parts, the next page while the one before is stored. It shows each page first, with
// the parts that were asked for.
func (s *session) takeAnd(ctx context.Context, parts []message.Part, see func(*page, []message.Part)) (rest []message.Part, err error) {
	in := pullBuffer{a: s.a}
	defer in.close()
	if s.whole {
		order.Sort(parts)
	}
	stored := func() error { return nil }
	for len(parts) > 0 {
		if err := in.room(ctx); err != nil {
			return parts, graver(stored(), err)
		}
		page, err := s.a.page(ctx, s.peer, &s.subject, parts, &in)
		if err := stored(); err != nil {
			return parts, err
		}
		if err != nil {
			return parts, in.fail(ctx, s.peer, err)
		}
		if see(&page, parts); s.whole {
			page.Groups = in.add(page.Groups, order.Sort(page.rest))
		}
		stored = s.a.store(ctx, s.peer, page.Groups)
		s.pulled.add(page.amount)
		if in.bulk { // not two such pages in memory
			if err := stored(); err != nil {
				return page.rest, err
			}
			stored = func() error { return nil }
			in.stored()
		}
		parts = page.rest
	}
	return nil, stored()
}

// offer has the peer pull parts. What is left after an error includes all that it may not have stored.
func (s *session) offer(ctx context.Context, parts []message.Part) (rest []message.Part, err error) {
	m := message.PullRequest{Whole: true}
	m.Subject = s.subject
	m.Since = s.since // the peer will ask this node
	for len(parts) > 0 {
		if order.Sort(parts); m.Ticket == 0 {
			rest = parts
		}
		m.Parts, m.Later = order.Question(parts), nil
		later := parts[len(m.Parts):]
		if len(later) > 0 {
			m.Later = []message.Part{{Leaf: later[0].Leaf, After: later[0].After}}
		}
		body, err := s.a.call(ctx, s.peer, message.Pull, m.Encode())
		if err != nil {
			return rest, fmt.Errorf("pull of leaf %+v by the peer: %w", parts[0].Leaf, err)
		}
		got, err := message.DecodePullAnswer(body)
		if err != nil {
			return rest, err
		}
		if parts, err = got.Rest(m.Parts); err != nil {
			return rest, err
		}
		parts, m.Ticket = slices.Concat(parts, later), got.Ticket
		s.offered.add(amount{got.Rows, got.Bytes})
	}
	if m.Ticket != 0 {
		return rest, fmt.Errorf("%w: the last rows were not stored", message.ErrMessage)
	}
	return nil, nil
}
