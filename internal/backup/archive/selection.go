package archive

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/ring/token"
)

// selection says which events a scan needs to look at.
type selection struct {
	span   coverage.Span // of the times in ids
	wants  func(stream []byte) bool
	tokens []token.Token // of the wanted streams; nil: any
	// names and prefix are as logql.Program.Streams returns them.
	names  []string
	prefix string
	words  *words.Set // that the data of a match has; nil: none are known
}

func selectionOf(program *logql.Program, span coverage.Span) *selection {
	const tick = 100 // a pushed line is up to 99 ns later than its id
	span.From -= span.From % tick
	s := &selection{span: span, wants: program.MatchesStream, words: program.WordSet()}
	s.names, s.prefix = program.Streams()
	if s.names != nil {
		s.tokens = make([]token.Token, len(s.names))
	}
	for i, name := range s.names {
		s.tokens[i] = token.Of([]byte(name))
	}
	return s
}

func selectionByPrefix(prefix []byte, span coverage.Span) *selection {
	return &selection{span: span, prefix: string(prefix), wants: func(stream []byte) bool { return bytes.HasPrefix(stream, prefix) }}
}

// mayWant reports whether a chunk can have a wanted stream.
func (s *selection) mayWant(b *backup.Bounds) bool {
	if b.Streams != nil {
		return slices.ContainsFunc(b.Streams, s.wants)
	}
	return s.tokens == nil || slices.ContainsFunc(s.tokens, func(t token.Token) bool { return b.First <= t && t <= b.Last })
}
