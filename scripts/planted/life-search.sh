# shellcheck shell=bash
# The shortcuts of a search, whose bugs a model must find in a whole cluster's answers.

# plant_in_model NAME FILE EDIT plants a bug that the model of logs must find.
plant_in_model() {
  plant "shortcuts in a cluster: $1" --test ./internal/query TestShortcutsEqualTheModel --edit "$2" "$3"
}

runs=storage/internal/runs
plant_in_model 'a row that another run has too counts as whole' $runs/columns_pack.go 's/contested := s.contests(sel.times)/contested := false/'
plant_in_model 'an unsealed overwrite is overlooked' $runs/columns_unsealed.go 's/s.census.noteUnsealed(suffix)/_ = suffix/'
plant_in_model 'a count ignores range and stream tombstones' $runs/columns_pack.go 's/if !s.shadows.times.meets(sel.times) {/if true {/'
plant_in_model 'a synopsis never expires' $runs/columns_pack.go 's/ && c.reader.Expires() > s.Now//'
plant_in_model 'a pack that straddles the span counts whole' $runs/columns_pack.go 's/s.span.surrounds(c.times())/c.times().meets(s.span.times)/'
plant_in_model 'a gap between synopses has no pack' $runs/columns_cursor.go 's/ && c.reader.Ordinal() == ordinal//'
plant_in_model 'the Kelvin sign is no k' internal/format/words/spelling.go 's/bytes.Contains(text, \[\]byte(string(kelvinSign))) || //'
plant_in_model 'a negated line filter gives words' internal/logql/plan_words.go 's/if f.negated {/if false {/'
plant_in_model 'a column keeps the escapes of a value' internal/format/synopsis/fields.go 's/len(f.column.entries) > known/len(f.column.entries) < known/'
plant_in_model 'the newest slice is scanned twice' internal/query/newest.go 's/s.rest, slice = s.rest.Cut/_, slice = s.rest.Cut/'
plant_in_model 'a leader that lacks writes has no followers' internal/replica/tallies.go 's/if t.events {/if false {/'

plant 'shortcuts in a cluster: an erasure leaves synopses' \
  --test ./internal/test/sim/life TestJournals \
  --edit $runs/synopses.go 's/if src.kind != run || .*KeepsSynopses() || packs.empty() {/if true {/'

# TestJournals finds this bug in only some of its runs.
plant 'shortcuts: a damaged synopsis ends its run' \
  --test ./storage/internal/runs TestWrongSynopsesCostOnlyTime \
  --edit $runs/columns_cursor.go 's/^\tcase bytes.Compare(from, c.end) >= 0:/\tcase bytes.Compare(from, c.end) >= 0, c.source.noSynopses.Load():/'

plant 'shortcuts in a cluster: a run without synopses has no match' \
  --test ./internal/test/sim/life TestSealedEventsGainSynopses \
  --edit $runs/columns_pack.go 's/if c.described && s.excludes(c, end == nil) {/if !c.described \&\& s.Words != nil \&\& s.iter.store.KeepsSynopses() || c.described \&\& s.excludes(c, end == nil) {/'
