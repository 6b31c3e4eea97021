package order

import (
	"cmp"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Position is that of a partition among those of all tables. Partitions with the same token count as one.
type Position struct {
	table   uint32
	ordinal uint64
}

// End is after all partitions.
var End = Position{math.MaxUint32, math.MaxUint64}

func positionOf(key []byte) Position {
	table, _ := record.KeyTable(key)
	t, _ := record.KeyToken(key)
	return Position{table, t.Ordinal()}
}

func (p Position) compare(o Position) int {
	return cmp.Or(cmp.Compare(p.table, o.table), cmp.Compare(p.ordinal, o.ordinal))
}

// Before reports whether p comes first.
func (p Position) Before(o Position) bool { return p.compare(o) < 0 }

// Next is the position after one that is not End.
func (p Position) Next() Position {
	if p.ordinal == math.MaxUint64 {
		return Position{table: p.table + 1}
	}
	return Position{p.table, p.ordinal + 1}
}

// first and last are the partitions between which a part may have keys.
func first(p *message.Part) Position {
	if p.After != nil {
		return positionOf(p.After)
	}
	t, _ := p.Leaf.Tokens()
	return Position{p.Leaf.Table, t.Ordinal()}
}

func last(p *message.Part) Position {
	if p.Through != nil {
		return positionOf(p.Through)
	}
	_, t := p.Leaf.Tokens()
	return Position{p.Leaf.Table, t.Ordinal()}
}

// Sort puts those parts first that are farthest behind, and returns their front: the first
// partition of which any may have keys.
func Sort(parts []message.Part) (front Position) {
	if len(parts) == 0 {
		return End
	}
	slices.SortStableFunc(parts, func(a, b message.Part) int { return first(&a).compare(first(&b)) })
	return first(&parts[0])
}

// Split divides parts into what they have of the partitions before a position, and of the others.
func Split(parts []message.Part, at Position) (before, rest []message.Part) {
	for _, p := range parts {
		switch {
		case !first(&p).Before(at):
			rest = append(rest, p)
		case last(&p).Before(at):
			before = append(before, p)
		default:
			early, border := p, p.Leaf.KeyBefore(token.FromOrdinal(at.ordinal))
			early.Through, p.After = border, border
			before, rest = append(before, early), append(rest, p)
		}
	}
	return before, rest
}

// A question has so many parts, and beyond its first one so many hashes.
const (
	partsMax  = 256
	hashesMax = 4096
)

// Question returns the first parts that one question can ask for. It names no leaf twice.
func Question(parts []message.Part) []message.Part {
	hashes := 0
	for i, p := range parts {
		again := slices.ContainsFunc(parts[:i], func(o message.Part) bool { return o.Leaf == p.Leaf })
		if hashes += len(p.Hashes); again || i == partsMax || i > 0 && hashes > hashesMax {
			return parts[:i:i]
		}
	}
	return parts
}
