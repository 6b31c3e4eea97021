# shellcheck shell=bash
# Copying packs to a new replica.

plant 'head start: a deleted partition travels' \
  --test ./antientropy TestHeadStartLeavesOutWhatTombstonesShadow \
  --edit storage/internal/runs/send.go 's/err == nil && !shadowed {/err == nil \&\& (!shadowed || true) {/'

plant 'head start: a deleted row travels' \
  --test ./antientropy TestHeadStartLeavesOutWhatTombstonesShadow \
  --edit antientropy/packs_serve.go 's/return !a.env.Tallies.MayHaveGarbage(l, expired)/return expired > 0/'

plant 'head start: a range in quarantine travels' \
  --test ./antientropy TestHeadStartSendsNothingFromQuarantine \
  --edit antientropy/packs_serve.go 's/a.env.Replica.InQuarantine([a-z]*.Range)/(false \&\& &)/'

plant 'head start: rows have no arrival mark' \
  --test ./antientropy TestHeadStartMarksArrivals \
  --edit storage/internal/runs/receive.go 's/output.arrival.Store(s.env.Arrival())/output.arrival.Store(0)/'

plant 'head start: an outdated piece is installed' \
  --test ./antientropy TestReceptionFollowsTheCatalog \
  --edit internal/replica/packs.go 's/return errOutdated/return f()/'

plant 'head start: partitions get no names' \
  --test ./antientropy TestHeadStartSendsOnlyUnsealedRowsAsRows \
  --edit internal/replica/packs.go 's/b.Set(name, nil)/_ = b/'

plant 'head start: a name is dropped before its rows come' \
  --test ./antientropy TestReceptionKeepsOnlyItsOwnNames \
  --edit internal/replica/directory/tidy.go 's/receptions.Load() > 0 \&\&/receptions.Load() < 0 \&\&/'

plant 'head start: a hash outlasts a piece' \
  --test ./antientropy TestReceptionEndsHashesAndEpochs \
  --edit internal/replica/packs.go '/delete(m.cuts, l.Leaf)/d'

plant 'head start: an epoch outlasts a piece' \
  --test ./antientropy TestReceptionEndsHashesAndEpochs \
  --edit internal/replica/packs.go '/c.tallies.forget(b, l.Range)/d'

plant 'head start: leaves are marked only after their piece' \
  --test ./antientropy TestHeadStartSurvivesCrashes \
  --edit internal/replica/packs.go 's/err := x.mark(ctx, true);/err := ctx.Err();/'

plant 'head start: an erasure does not wait for packs' \
  --test ./internal/query/survey TestErasureWaitsForANewReplica \
  --edit internal/query/survey/erased.go 's/return member && slices/return !member \&\& slices/'
