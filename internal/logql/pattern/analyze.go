package pattern

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxNeedles limits the alternatives that replace or precede an expression.
const maxNeedles = 64

// enumerate returns all texts that re matches, or nil if they are too many or not literal.
func enumerate(re *syntax.Regexp) []needle {
	switch re.Op {
	case syntax.OpEmptyMatch:
		return []needle{{}}
	case syntax.OpLiteral:
		return literal(re.Rune, re.Flags&syntax.FoldCase != 0)
	case syntax.OpCharClass:
		return characters(re.Rune)
	case syntax.OpCapture:
		return enumerate(re.Sub[0])
	case syntax.OpAlternate:
		return union(re.Sub, enumerate)
	case syntax.OpConcat:
		all := []needle{{}}
		for _, sub := range re.Sub {
			if all = product(all, enumerate(sub)); all == nil {
				return nil
			}
		}
		return all
	}
	return nil
}

func literal(runes []rune, fold bool) []needle {
	for _, r := range runes {
		// An expression's U+FFFD also matches every invalid byte.
		if r == utf8.RuneError || !utf8.ValidRune(r) || fold && r >= utf8.RuneSelf {
			return nil
		}
	}
	text := []byte(string(runes))
	if !fold || !hasLetter(text) {
		return []needle{{text: text}}
	}
	return []needle{{text: bytes.ToLower(text), fold: true}}
}

func hasLetter(text []byte) bool { return !bytes.Equal(bytes.ToLower(text), bytes.ToUpper(text)) }

// characters enumerates a small class. A search for each member of a large class would be slow.
func characters(ranges []rune) []needle {
	const maxClass = 4
	var all []needle
	for i := 0; i < len(ranges); i += 2 {
		for r := ranges[i]; r <= ranges[i+1]; r++ {
			one := literal([]rune{r}, false)
			if all = append(all, one...); one == nil || len(all) > maxClass {
				return nil
			}
		}
	}
	return all
}

func union(subs []*syntax.Regexp, of func(*syntax.Regexp) []needle) []needle {
	var all []needle
	for _, sub := range subs {
		some := of(sub)
		if all = append(all, some...); some == nil || len(all) > maxNeedles {
			return nil
		}
	}
	return all
}

// product joins each head with each tail. A needle folds all of its letters or none.
func product(heads, tails []needle) []needle {
	if len(heads)*len(tails) > maxNeedles {
		return nil
	}
	var all []needle
	for _, head := range heads {
		for _, tail := range tails {
			fold := head.fold || tail.fold
			if fold && !(head.foldable() && tail.foldable()) {
				return nil
			}
			all = append(all, needle{text: slices.Concat(head.text, tail.text), fold: fold})
		}
	}
	return all
}

func (n *needle) foldable() bool {
	return n.fold || !hasLetter(n.text) && utf8.RuneCount(n.text) == len(n.text)
}

// required returns needles of which every match of re contains one, or nil.
func required(re *syntax.Regexp) []needle {
	switch re.Op {
	case syntax.OpLiteral:
		return enumerate(re)
	case syntax.OpCapture, syntax.OpPlus:
		return required(re.Sub[0])
	case syntax.OpAlternate:
		return union(re.Sub, required)
	case syntax.OpConcat:
		var best []needle
		for _, sub := range re.Sub {
			if some := required(sub); shortest(some) > shortest(best) {
				best = some
			}
		}
		return best
	}
	return nil
}

func shortest(needles []needle) int {
	if needles == nil {
		return 0
	}
	return len(slices.MinFunc(needles, func(a, b needle) int { return len(a.text) - len(b.text) }).text)
}

// analyzePrefix finds the literal that starts a whole pattern, and whether only .* or .+ follows.
func (p *Pattern) analyzePrefix(re *syntax.Regexp) {
	for re.Op == syntax.OpCapture {
		re = re.Sub[0]
	}
	parts := []*syntax.Regexp{re}
	if re.Op == syntax.OpConcat {
		parts = re.Sub
	}
	if parts[0].Op == syntax.OpBeginText {
		parts = parts[1:]
	}
	for ; len(parts) > 0; parts = parts[1:] {
		texts := enumerate(parts[0])
		if len(texts) != 1 || texts[0].fold {
			break
		}
		p.prefix = append(p.prefix, texts[0].text...)
	}
	if len(parts) != 1 || parts[0].Op != syntax.OpStar && parts[0].Op != syntax.OpPlus {
		return
	}
	p.anyTail = parts[0].Sub[0].Op == syntax.OpAnyChar
	if parts[0].Op == syntax.OpPlus {
		p.minTail = 1
	}
}

// wideRange finds the ranges of characters that may end beyond ASCII.
var wideRange = regexp.MustCompile(`-(?:\\x\{|[^\x00-\x7f])`)

// foldingSize is the cost of parsing wide ranges after (?i), which visits each of their characters.
func foldingSize(expr string) int {
	if !strings.Contains(expr, "(?") {
		return 0
	}
	return 1000 * len(wideRange.FindAllStringIndex(expr, -1))
}

// operatorSize is the size of anything but a literal. All operators can be active at each byte of a
// text, whereas a long list of names is cheap.
const operatorSize = 8

// size estimates the cost without compiling: 8 KiB of repeats would compile to 50 MB.
func size(re *syntax.Regexp) int {
	n := operatorSize
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += size(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}
