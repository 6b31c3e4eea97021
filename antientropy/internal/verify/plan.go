package verify

import (
	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/ring/token"
)

// Plan says how much one session reads. A full request is always urgent too.
//
//	state           urgent  suspects  baselines  full | the session
//	--------------------------------------------------+------------------------------------------
//	inStep or idle  no      none                      | reads nothing, and verifies nothing
//	otherwise                         both       no   | compares the arrivals, then the suspects
//	otherwise                         both       yes  | compares each leaf without equal hashes
//	otherwise                         not both        | compares each leaf without equal hashes
type Plan struct {
	// CheckFirst says that the session ends early unless it finds a suspect. The sums verify such a
	// range already, and the session is only the periodic check of what is stored. Without the early
	// end, a range under steady writes would be read every few minutes.
	CheckFirst bool

	full   bool
	purged purgedSpans
}

// Begin plans a session. urgent says that someone waits for the range to be verified, and full that
// the baselines are not to be trusted.
//
// The plan takes the purged spans over. So a span that is purged during the session, perhaps after
// its keys were compared, is left for the next session.
func (l *Link) Begin(urgent, full bool) Plan {
	verified := l.state == inStep || l.state == idle
	plan := Plan{CheckFirst: verified && !urgent, full: full, purged: l.purged}
	l.purged = nil
	return plan
}

// Incremental reports whether the session may skip what arrived before the sample's baselines.
func (p *Plan) Incremental(s *tally.Sample) bool { return s.HasBaselines() && !p.full }

// Suspect takes a leaf that is not known to be equal, and returns the part of the leaf that may differ
// even if both replicas have applied the same writes. hashed says that both have hashed the leaf.
func (p *Plan) Suspect(leaf record.Leaf, hashed bool) (part message.Part, ok bool) {
	if hashed {
		return message.Part{Leaf: leaf}, true
	}
	span, wasPurged := p.purged[leaf]
	if !wasPurged {
		return message.Part{}, false
	}
	part = message.Part{Leaf: leaf, After: leaf.KeyBefore(span.first)}
	if _, end := leaf.Tokens(); span.last < end {
		part.Through = leaf.KeyBefore(span.last + 1)
	}
	return part, true
}

// Equalized records that a session has made the replicas equal. The sample must have been read before
// the session compared any row. The result says whether this replica's baseline may advance to the
// sample's mark. The state stays as it is until the next round.
func (l *Link) Equalized(s *tally.Sample) (advance bool) {
	if !s.Valid() {
		return false
	}
	l.sums.Rebase(s)
	return true
}

// Failed takes the purged spans of a failed session back. Otherwise no session would compare them.
func (l *Link) Failed(p *Plan) {
	for leaf, span := range p.purged {
		l.Purged(leaf, span.first, span.last)
	}
}

// Purged records that tombstone GC has dropped something here, from one token of a leaf through another.
//
// Replicas drop a tombstone at different times. A write with an older timestamp that arrives in between
// survives on the replica that has dropped the tombstone, and is shadowed on the other. Both count the
// write, so their sums stay equal. The replica that drops a tombstone therefore compares those keys again.
func (l *Link) Purged(leaf record.Leaf, first, last token.Token) {
	if l.purged == nil {
		l.purged = purgedSpans{}
	}
	if known, ok := l.purged[leaf]; ok {
		first = min(first, known.first)
		last = max(last, known.last)
	}
	l.purged[leaf] = tokenSpan{first, last}
}

// purgedSpans has one span for each leaf, which covers all that was purged in the leaf.
type purgedSpans map[record.Leaf]tokenSpan

// tokenSpan includes both ends.
type tokenSpan struct{ first, last token.Token }
