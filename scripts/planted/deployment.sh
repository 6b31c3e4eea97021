# shellcheck shell=bash
# Compression between nodes, the limits of a container, large memtables, and a replica that falls behind.

plant 'compression: a node does not wait for the feature level' \
  --test ./internal/test/sim/life TestCompressionNeedsTheSettingAndTheFeatureLevel \
  --edit node/compression.go 's/< schema.FeatureCompression/< schema.FeatureCompression-1/'

plant 'compression: a batch is sent with the header of the batch before' \
  --test ./transport/internal/compress TestExpandGivesThePlainFrame \
  --edit transport/internal/compress/compress.go 's/bytes.HasPrefix(e.plain, head)/len(e.plain) >= len(head)/'

plant 'compression: the limit counts compressed bytes' \
  --test ./transport TestWrongCompressedFramesAreRefused \
  --edit transport/compression.go 's/plain := size + growth - /plain := size - /'

plant 'container: a push takes its memory in steps' \
  --test ./httpapi TestBurstOfPushesIsQueued \
  --edit httpapi/push.go 's/ likely: a.likelySize(r),//'

plant 'repeats: any stored row under the key makes a hint a repeat' \
  --test ./replica TestLateWritesAreStored \
  --edit storage/batch_read.go 's/bytes.Equal(stored, value)/stored != nil/'

plant 'repeats: the hints of a downtime are looked up' \
  --test ./replica TestHintsOfADowntimeAreNotLookedUp \
  --edit replica/repeats.go 's/age <= uptime/uptime >= 0/'

plant 'repeats: a row that may be dropped with damage makes a hint a repeat' \
  --test ./replica TestHintsForDamagedRangesAreStored \
  --edit replica/repeats.go 's/if r.InQuarantine(/if false \&\& r.InQuarantine(/'

plant 'postponement: sessions do not wait' \
  --test ./antientropy TestHintsSpareSessions \
  --edit antientropy/schedule.go 's/held := !urgent && /held := false \&\& /'

plant 'postponement: it has no limit' \
  --test ./antientropy TestPostponementHasALimit \
  --edit antientropy/postpone.go 's/ && now.Sub(p.began) < postponeRounds\*round//'
