# shellcheck shell=bash
# The words by which a scan skips packs.

# plant_words NAME FILE EDIT plants a bug that the property test of programs must find.
plant_words() {
  plant "words: $1" --test ./internal/logql TestMatchesAreCandidatesAndHaveTheWords --edit "internal/$2" "$3"
}

plant_words 'a negated line filter gives words' logql/plan_words.go 's/if f.negated {/if false {/'
plant_words 'a negated label filter gives words' logql/plan_words.go 's/ || m.negated//'
plant_words 'the type gives words' logql/plan_words.go 's/ || m.slot < fixedSlots//'
plant_words 'a pushed label gives words' logql/plan_words.go 's/slices.Contains(absent, name) && //'
plant_words 'the details of an error give words' logql/plan_words.go 's/ && p.details == noSlot//'
plant_words 'a filter inside or gives words' logql/plan_words.go 's/case anyOf, /case anyOf:\nf.add(s)\ncase /'
plant_words 'a filter after line_format gives words' logql/plan_words.go 's/case anyOf, /&*templateStage, *plainFormatStage, /'
plant_words 'a filter after label_format gives words' logql/plan_words.go 's/case anyOf, /&*labelFormatStage, /'
plant_words 'the test of candidates lacks drop' logql/plan_words.go '/f.pending = append(f.pending, s)$/d'
plant_words 'fields give words, and choose no candidates' logql/plan_words.go '/p.fieldTest = fields.test/d'
plant_words 'a candidate has the labels of the previous event' logql/runner.go '0,/^\tr.clearLabels()$/{//d}'
plant_words 'an optional part of an expression gives words' logql/pattern/words.go 's/syntax.OpPlus:/syntax.OpPlus, syntax.OpQuest:/'
plant_words 'an expression loses its (?i)' logql/pattern/words.go 's/re.Flags&syntax.FoldCase != 0/false/'
plant_words 'an alternative without words is left out' format/words/derive.go 's/^\tmost := 0/&\nalternatives = slices.DeleteFunc(alternatives, func(c [][]Word) bool { return c == nil })/'
plant_words 'the Kelvin sign is no k' format/words/spelling.go 's/bytes.Contains(text, \[\]byte(string(kelvinSign))) || //'
plant_words 'an escaped long s is no s' format/words/spelling.go 's/ || r == longS//'

plant 'words: a search by pairs misses the last start' \
  --test ./internal/format/words TestSearchesEqualAPlainSearch \
  --edit internal/format/words/needle.go 's/for ; at <= last; at++ {/for ; at < last; at++ {/'

plant 'words: an escaped backslash hides an inner escape' \
  --test ./internal/logql TestMatchesThatSpellNoWord \
  --edit internal/format/words/spelling.go "s/case r == '[^']*', /case /"
