# shellcheck shell=bash
# How runs write and remove the synopses of their packs.

plant 'synopses: one outlives the range deletion of its pack' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/edit.go 's/cmp.Or(deleteSpan(e.batch, physical), e.deleteSynopses(src, span))/deleteSpan(e.batch, physical)/'

plant 'synopses: one outlives the rewrite of its pack' \
  --test ./storage TestWipeOfSynopses \
  --edit storage/internal/runs/edit.go 's/, e.deleteSynopses(src, old.logical()))/)/'

plant 'synopses: one outlives the cut of its pack' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/edit.go 's/cmp.Or(e.cutSynopses(src, span), /cmp.Or(/'

plant 'synopses: one outlives its trimmed or salvaged pack' \
  --test ./storage/internal/runs TestSalvageLeavesNoSynopsisOfALostPack \
  --edit storage/internal/runs/edit.go 's/_, err := s.deleteSynopses(b, src, packs)/var err error/'

plant 'synopses: a pack without one takes no ordinal' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/piece.go 's/^\tp.ordinal++$/\tif !interim {\n\t\tp.ordinal++\n\t}/'

plant 'synopses: a copied one keeps its ordinal' \
  --test ./storage/internal/runs TestOrdinalsHaveNoNeedlessGap \
  --edit storage/internal/runs/describe.go 's/j.copied.encoded, p.ordinal)/j.copied.encoded, j.copied.reader.Ordinal())/'

plant 'synopses: an erasure leaves their files alone' \
  --test ./storage/internal/runs TestRemnantsCoverSynopses \
  --edit storage/internal/runs/inspect.go 's/append(append(spans, part.PhysicalSpan), .*/append(spans, part.PhysicalSpan)/'

plant 'synopses: damaged ones are never made again' \
  --test ./storage/internal/runs TestDamagedSynopsesAreMadeAgain \
  --edit storage/internal/runs/worker.go 's/ || src.noSynopses.Load()//'

plant 'synopses: the room for a copy leaves them out' \
  --test ./storage/internal/runs TestRoomCountsNewSynopses \
  --edit storage/internal/runs/large.go 's/if s.lacksSynopses(in) {/if false {/'

plant 'synopses: a backfill goes on without room' \
  --test ./storage/internal/runs TestBackfillEndsWithoutRoom \
  --edit storage/internal/runs/backfill.go 's/room < min(rest/room+1<<40 < min(rest/'

plant 'synopses: a backfill outlasts its lease' \
  --test ./storage/internal/runs TestBackfillEndsWithItsLease \
  --edit storage/internal/runs/backfill.go 's/if !time.Now().Before(s.backfill.until) {/if false {/'

plant 'synopses: a build waits for ever for a failing disk' \
  --test ./storage TestFailingBackfillIsBlocked \
  --edit storage/internal/runs/worker.go 's/src.failures.count + 1/1/'

plant 'synopses: a row that is made from its fields has the wrong times' \
  --test ./storage/internal/runs/pack TestRowIsTheDecodedValue \
  --edit storage/internal/runs/pack/pack.go 's/p.codec.restore(e, origin)/p.codec.restore(e, origin+1)/'
