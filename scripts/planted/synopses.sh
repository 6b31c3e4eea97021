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
  --edit storage/internal/runs/edit.go 's/e.cutSynopses(src, span, bounds)/error(nil)/'

plant 'synopses: one outlives its trimmed or salvaged pack' \
  --test ./storage/internal/runs TestSalvageLeavesNoSynopsisOfALostPack \
  --edit storage/internal/runs/edit.go 's/return e.deleteSynopses(src, packs)/return nil/'

plant 'synopses: an erasure leaves their files alone' \
  --test ./storage/internal/runs TestRemnantsCoverSynopses \
  --edit storage/internal/runs/inspect.go 's/append(append(spans, part.PhysicalSpan), .*/append(spans, part.PhysicalSpan)/'

plant 'synopses: a row that is made from its fields has the wrong times' \
  --test ./storage/internal/runs/pack TestRowIsTheDecodedValue \
  --edit storage/internal/runs/pack/pack.go 's/p.codec.restore(e, origin)/p.codec.restore(e, origin+1)/'
