package antientropy

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/purge"
	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

// leafReader reads this node's leaves, for hashes, sessions and peers' questions. It pays the throttle for
// all that it reads. It is safe for concurrent use.
type leafReader struct {
	cfg      *Config
	env      *Env
	metrics  *metrics
	throttle *throttle
	purge    *purge.Keeper

	walks     sync.Pool // of *tree.Walker
	bulkWalks bulkWalks
	recounts  recounts
}

// walk visits the keys of a span with a pooled walker, within a piece, counts them, and
// pays for it. It ends before a gap, and fails with storage.ErrGap at one.
func (lr *leafReader) walk(ctx context.Context, urgent bool, s tree.Span, f tree.Form, see tree.Visit) (tree.Walked, error) {
	w, ok := lr.walks.Get().(*tree.Walker)
	if !ok {
		w = tree.NewWalker(lr.env.Engine)
	}
	defer lr.walks.Put(w)
	limits := tree.Limits{Rows: lr.cfg.PieceRows, Time: lr.cfg.PieceTime}
	if f.Expired > 0 {
		limits.Purgeable = purgeableMax
	}
	v := lr.env.Replica.View()
	f.Now, f.Dropped = lr.env.Clock.Confirmed().Seconds(), droppedColumns(v, s.Leaf)
	// A hash must count whatever the purge beside it keeps, by the view in which the leaf was begun.
	f.Kept = max(f.Kept, v.KeptTombstones(s.Leaf.Table, f.Horizon))
	s.Gap = lr.gap(s, f.Past)
	read := 0
	leave, err := lr.bulkWalks.enter(ctx, s.Leaf.Table)
	if err != nil {
		return tree.Walked{}, err
	}
	at, err := w.Walk(s, f, limits, func(key, fragment []byte, sum record.Digest, counts bool) bool {
		read += len(key) + len(fragment) + rowCost
		lr.bulkWalks.note(s.Leaf.Table, len(fragment))
		return see(key, fragment, sum, counts)
	})
	leave()
	if err == nil && s.Gap == nil && lr.gap(s, f.Past) != nil {
		err = storage.ErrGap // what is missing may have gone under the walk
	}
	lr.metrics.rowsRead.Add(float64(at.Rows))
	if errors.Is(err, storage.ErrCorrupt) {
		lr.metrics.corrupt.Inc()
		if lr.env.OnCorrupt != nil {
			lr.env.OnCorrupt(s.Leaf.Range, err)
		}
	}
	if err == nil {
		err = lr.throttle.spend(ctx, urgent, read)
	}
	return at, err
}

// gap is where something is missing in a span; nil: nothing is.
func (lr *leafReader) gap(s tree.Span, past tree.Past) []byte {
	if past == tree.AllGaps {
		return nil
	}
	lower, upper := s.Bounds()
	part, met := lr.env.Gaps.Before(storage.Span{Lower: lower, Upper: upper}, past == tree.DroppedGaps)
	if !met {
		return nil
	}
	return part.Upper
}

// namesMax bounds the keys in one list, in bytes.
const namesMax = 1 << 20

// compareRows is how many rows are read for one list, or for the answer to one, in as many pieces
// as it takes: on a busy machine these are short, and there would be a question for each.
const compareRows = 4096

// read shows the next keys of a part until see has enough, compareRows were read, or that takes long.
// through is the last one; nil: the part is over.
func (lr *leafReader) read(ctx context.Context, urgent bool, p message.Part, f tree.Form, see tree.Visit) (through []byte, err error) {
	more, until := true, time.Now().Add(lr.cfg.CallTimeout/10)
	for rows := 0; ; p.After = through {
		at, err := lr.walk(ctx, urgent, span(&p), f, func(key, fragment []byte, sum record.Digest, counts bool) bool {
			more = see(key, fragment, sum, counts)
			return more
		})
		switch {
		case err != nil && rows > 0 && ctx.Err() == nil:
			return through, nil // who goes on from there hears of it
		case err != nil:
			return nil, err
		}
		through = at.Through
		if rows += at.Rows; !more || through == nil || rows >= min(compareRows, lr.cfg.PieceRows) || time.Now().After(until) {
			return through, nil
		}
	}
}

// list digests the next keys of a part here.
func (lr *leafReader) list(ctx context.Context, urgent bool, p message.Part, f tree.Form) (k keys, err error) {
	k.through, err = lr.readAndRecount(ctx, urgent, p, f, func(key, fragment []byte, sum record.Digest, counts bool) bool {
		if counts {
			k.add(key, fragment, sum)
		}
		return len(k.names) < namesMax
	})
	return k, err
}

// copyRows appends rows of a part to an answer, until that is full or a piece was read.
// through is the last key that was looked at; whole says that it was the part's last.
func (lr *leafReader) copyRows(ctx context.Context, about *message.Subject, p *message.Part, answer *message.RowsAnswer) (through []byte, whole bool, err error) {
	wants := p.Wants()
	var last []byte // the key of the last row that was looked at
	full := false
	f := form(about)
	f.Strip = true // what a deletion hides must not outlive it at the peer
	at, err := lr.walk(ctx, about.Urgent, span(p), f, func(key, fragment []byte, _ record.Digest, _ bool) bool {
		if len(fragment) > 0 && wants(key) {
			if full = len(answer.Rows) > 0 && len(answer.Rows)+len(key)+len(fragment) > lr.cfg.AnswerBytes; full {
				return false
			}
			if len(fragment) > bulk.Threshold {
				fragment = nil // it is asked for in pieces, when the peer has memory for it
			}
			answer.Rows = record.AppendEntry(answer.Rows, key, fragment)
		}
		last = append(last[:0], key...)
		return true
	})
	if full {
		return last, false, err
	}
	return at.Through, at.Through == nil, err
}

// withoutKnown drops the pulled rows that are here already. The two sides of an incremental session
// list different supersets of what is new, so many keys only seem to differ.
func (lr *leafReader) withoutKnown(rows []byte, outdated func(key, fragment []byte)) ([]byte, error) {
	news, read, err := tree.WithoutKnown(lr.env.Engine, rows, outdated)
	lr.metrics.rowsRead.Add(float64(read))
	return news, err
}

// bulkWalks lets one walk at a time into the tables in which a bulk row has been seen. Each walk
// holds a few copies of the row at hand, and dozens of sessions may be walking.
type bulkWalks struct {
	tables sync.Map      // their ids
	turn   chan struct{} // one slot
}

func (b *bulkWalks) note(table uint32, fragmentBytes int) {
	if fragmentBytes > bulk.Threshold {
		b.tables.Store(table, nil)
	}
}

func (b *bulkWalks) enter(ctx context.Context, table uint32) (leave func(), err error) {
	if _, seen := b.tables.Load(table); !seen {
		return func() {}, nil
	}
	select {
	case b.turn <- struct{}{}:
		return func() { <-b.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
