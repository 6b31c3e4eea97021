package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

// One member may be wrong. What it says of the catalog is held against what others say, as far
// as they answer: a cluster of two, or what a partition has left of one, has to go on.

// askedTogether is how many members are asked at once whether another one is right.
const askedTogether = 3

// knowsRequest asks whether a member has a document, or has voted for it.
type knowsRequest struct {
	At   schema.Version `json:"at"`
	Hash document.Hash  `json:"hash"`
}

type knowsAnswer struct {
	Knows bool `json:"knows"`
	Later bool `json:"later,omitempty"` // it has a later one, and cannot tell
}

// verifyDecided refuses a document of which a member says that it was decided, if most voters say
// that they have neither it nor voted for it: then it was not. A recovery is not voted on.
func (l *Learner) verifyDecided(ctx context.Context, next *decided) error {
	cur := l.local.current()
	if cur == nil || next.at().Generation != cur.at().Generation || !next.at().After(cur.at()) || l.acceptor.votedFor(ctx, next.at(), next.hash) {
		return nil
	}
	body, err := json.Marshal(knowsRequest{next.at(), next.hash})
	if err != nil {
		return fmt.Errorf("catalog: encode a request: %w", err)
	}
	// Whoever brought the document waits: nobody is waited for long.
	ctx, cancel := context.WithTimeout(ctx, callTimeout/4)
	defer cancel()
	voters := cur.doc.Layout.Voters()
	deny := 0
	if me, _ := cur.doc.Member(l.identity.Node); me.Voter {
		deny++
	}
	others := slices.DeleteFunc(l.others(ring.NodeID{}), func(m ring.Member) bool { return !m.Voter })
	for asked := range slices.Chunk(others, askedTogether) {
		known, denied := l.anyKnows(ctx, asked, body)
		if deny += denied; known {
			return nil
		}
	}
	if deny <= len(voters)/2 {
		return nil
	}
	l.metrics.conflicts.Inc()
	return document.Invalidf("catalog version %s (%s) was never agreed: %d of %d voters do not know it", next.at(), next.hash, deny, len(voters))
}

// anyKnows asks some members at once, until one knows the document. denied counts those that
// do not.
func (l *Learner) anyKnows(ctx context.Context, members []ring.Member, body []byte) (known bool, denied int) {
	ask := func(ctx context.Context, m ring.Member) (answer knowsAnswer, err error) {
		text, err := control(ctx, l.caller, m, callKnows, body)
		if err == nil {
			err = parse(callKnows, text, &answer)
		}
		return answer, err
	}
	for got := range askAll(ctx, members, ask) {
		switch {
		case got.err != nil: // a silent member neither confirms nor denies
		case got.answer.Knows:
			return true, denied
		case !got.answer.Later:
			denied++
		}
	}
	return false, denied
}

func (l *Learner) handleKnows(ctx context.Context, from wire.Hello, body []byte) ([]byte, error) {
	var req knowsRequest
	if err := parse(callKnows, body, &req); err != nil {
		return nil, err
	}
	if err := l.admission.Admit(from); err != nil {
		return nil, err
	}
	stored := l.local.stored()
	return json.Marshal(knowsAnswer{
		Knows: (stored.at() == req.At && stored.hash == req.Hash) || l.acceptor.votedFor(ctx, req.At, req.Hash),
		Later: stored.at().After(req.At),
	})
}

// noteRefusal has confirmRemoval run if an error says that a member does not know this node any more.
func (l *Learner) noteRefusal(err error) {
	switch wire.RefusalKind(err) {
	case kindGone, kindUnknown:
		conc.Signal(l.removalClaimed)
	}
}

// confirmRemoval finds out whether this node is no member any more, as somebody says: two
// members have to say so, or the only one that answers.
func (l *Learner) confirmRemoval(ctx context.Context) {
	wait := backoff{}
	for range 10 {
		if l.local.gone.Load() {
			return
		}
		in := 0
		out := map[string]int{}
		for _, m := range l.others(ring.NodeID{}) {
			err := l.pull(ctx, m)
			switch kind := wire.RefusalKind(err); kind {
			case kindGone, kindUnknown:
				out[kind]++
			case "":
				if err == nil {
					in++
				}
			}
			if in > 1 || out[kindGone] > 1 || out[kindUnknown] > 1 {
				break
			}
		}
		cur := l.local.current()
		switch {
		case len(out) == 0:
			return
		case in >= out[kindGone]+out[kindUnknown]: // they may not have heard yet
		case out[kindGone] > 0:
			l.local.reportGone(l.local.recordRemoval(cur.doc, "removed"))
			return
		case cur.doc.OnlyJoins(l.identity.Node):
			l.local.reportGone(&document.GoneError{Version: cur.doc.Number})
			return
		default:
			return
		}
		if !l.jitter.pause(ctx, &wait) {
			return
		}
	}
}
