package pattern

import (
	"regexp/syntax"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/words"
)

// Words returns groups of words, or nil. Every match has a word of each group.
func (p *Pattern) Words() [][]words.Word { return p.words }

func wordsOfNeedles(needles []needle) [][]words.Word {
	var alternatives [][][]words.Word
	for _, n := range needles {
		alternatives = append(alternatives, words.Of(string(n.text), n.fold))
	}
	return words.Either(alternatives)
}

// wordsOf is Words for an expression whose matches cannot be enumerated.
func wordsOf(re *syntax.Regexp) [][]words.Word {
	switch re.Op {
	case syntax.OpLiteral:
		return words.Of(string(re.Rune), re.Flags&syntax.FoldCase != 0)
	case syntax.OpCapture, syntax.OpPlus:
		return wordsOf(re.Sub[0])
	case syntax.OpConcat:
		return words.Best(slices.Concat(wordsOfEach(re.Sub)...))
	case syntax.OpAlternate:
		return slices.DeleteFunc(words.Either(wordsOfEach(re.Sub)), func(group []words.Word) bool { return len(group) > maxNeedles })
	}
	return nil
}

func wordsOfEach(subs []*syntax.Regexp) (each [][][]words.Word) {
	for _, sub := range subs {
		each = append(each, wordsOf(sub))
	}
	return each
}
