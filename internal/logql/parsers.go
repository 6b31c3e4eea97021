package logql

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/logql/logfmt"
	"github.com/dunlindb/dunlin/internal/logql/pattern"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// This file has the parsers of text: logfmt, pattern and regexp. A line that does not suit them
// lacks their fields, and is no error, except after logfmt --strict.

// logfmtFlags are the flags of logfmt.
type logfmtFlags struct{ strict, keepsEmpty bool }

func (b *builder) logfmtStage(l *syntax.Logfmt) (stage, error) {
	flags := logfmtFlags{strict: slices.Contains(l.Flags, "--strict"), keepsEmpty: slices.Contains(l.Flags, "--keep-empty")}
	b.p.showsEmpty = b.p.showsEmpty || flags.keepsEmpty
	if len(l.Keys) == 0 {
		b.parseAll()
		return &logfmtStage{flags}, nil
	}
	s := &logfmtKeysStage{logfmtFlags: flags, slots: map[string][]int{}}
	var keys []string
	var slots []int
	for _, e := range l.Keys {
		key, at, err := pathOf(e)
		if err != nil {
			return nil, err
		}
		if key == "" {
			return nil, syntax.Errorf(at, `the key is empty: write it as in | logfmt ip="fwd"`)
		}
		slot, err := b.parameterSlot("logfmt", e.Name, slots)
		if err != nil {
			return nil, err
		}
		keys, slots = append(keys, key), append(slots, slot)
		s.slots[key] = append(s.slots[key], slot)
	}
	s.keys, s.count = jsonwalk.NewNames(keys), len(slots)
	return s, nil
}

// next moves to the next pair that counts. With --strict, the first malformed pair ends the line.
func (f logfmtFlags) next(pairs *logfmt.Scanner) bool {
	for pairs.Next() && !(f.strict && pairs.Malformed) {
		if pairs.Size() > 0 || f.keepsEmpty {
			return true
		}
	}
	return false
}

// finish reports a malformed pair.
func (f logfmtFlags) finish(r *Runner, pairs *logfmt.Scanner) {
	if f.strict && pairs.Malformed {
		r.fail(logfmtError)
	}
}

// labelOf returns the label's name for a key, which is valid until the next call.
func (r *Runner) labelOf(key []byte) []byte {
	r.name = jsonwalk.AppendName(r.name[:0], key)
	return r.name
}

// setPair is setField for the current pair. It decodes the value only if a label takes that value.
func (r *Runner) setPair(slot int, pairs *logfmt.Scanner) bool {
	slot = r.vacancy(slot)
	if slot == noSlot || !r.reserve(pairs.Size()) {
		return false
	}
	r.values[slot] = pairs.Value(&r.scratch)
	return pairs.Size() > 0
}

// logfmtStage is logfmt without parameters. It fills the slots; Runner.labels finds the other fields.
type logfmtStage struct{ logfmtFlags }

func (s *logfmtStage) run(r *Runner) bool {
	r.parsed(s, r.line)
	pairs, names := logfmt.NewScanner(r.line), r.program.wanted.names
	for missing := r.missingFields(r.line, false); (missing > 0 || s.strict) && s.next(&pairs); {
		if !names.MayStartWith(pairs.Key[0]) {
			continue
		}
		if slot, ok := r.program.slots[string(r.labelOf(pairs.Key))]; ok && r.setPair(slot, &pairs) {
			missing--
		}
	}
	s.finish(r, &pairs)
	return true
}

func (s *logfmtStage) listFields(r *Runner, line []byte) {
	for pairs := logfmt.NewScanner(line); s.next(&pairs); {
		name := r.labelOf(pairs.Key)
		if len(name) > 0 && !r.listField(name, pairs.Value(&r.scratch)) {
			return
		}
	}
}

// logfmtKeysStage is logfmt with parameters. A parameter names a key as the line spells it, or by its label.
type logfmtKeysStage struct {
	logfmtFlags
	keys  *jsonwalk.Names
	slots map[string][]int // by key
	count int              // of parameters
}

func (s *logfmtKeysStage) run(r *Runner) bool {
	pairs := logfmt.NewScanner(r.line)
	for missing := s.count; (missing > 0 || s.strict) && s.next(&pairs); {
		if !s.keys.MayStartWith(pairs.Key[0]) {
			continue
		}
		for _, key := range [...][]byte{pairs.Key, r.labelOf(pairs.Key)} {
			for _, slot := range s.slots[string(key)] {
				if r.setPair(slot, &pairs) {
					missing--
				}
			}
		}
	}
	s.finish(r, &pairs)
	return true
}

// patternStage is pattern.
type patternStage struct {
	expression *captureExpression
	slots      []int // by named capture
}

func (b *builder) patternStage(t syntax.Token) (stage, error) {
	text, err := syntax.Unquote(t)
	if err != nil {
		return nil, err
	}
	s := &patternStage{}
	if s.expression, err = parseCaptures(text); err != nil {
		return nil, syntax.Errorf(t.Pos, "the pattern is invalid: %v", err)
	}
	for _, name := range s.expression.Names() {
		s.slots = append(s.slots, b.fieldSlot(name))
	}
	return s, nil
}

func (s *patternStage) run(r *Runner) bool {
	for i, text := range s.expression.Match(r.line) {
		r.setField(s.slots[i], text)
	}
	return true
}

// regexpStage is regexp.
type regexpStage struct {
	finder *pattern.Finder
	groups []namedGroup
}

type namedGroup struct{ index, slot int }

func (b *builder) regexpStage(t syntax.Token) (stage, error) {
	expr, err := syntax.Unquote(t)
	if err != nil {
		return nil, err
	}
	s := &regexpStage{}
	if s.finder, err = b.finder(expr); err != nil {
		return nil, syntax.Errorf(t.Pos, "%v", err)
	}
	for index, name := range s.finder.Names() {
		if name != "" {
			s.groups = append(s.groups, namedGroup{index, b.fieldSlot(jsonwalk.Name(name))})
		}
	}
	if len(s.groups) == 0 {
		return nil, syntax.Errorf(t.Pos, "the regular expression captures nothing: name a group, as in `status=(?P<status>\\d+)`")
	}
	return s, nil
}

func (s *regexpStage) run(r *Runner) bool {
	match := s.finder.First(r.line)
	if match == nil {
		return true
	}
	for _, g := range s.groups {
		if start, end := match[2*g.index], match[2*g.index+1]; start < end {
			r.setField(g.slot, r.line[start:end])
		}
	}
	return true
}
