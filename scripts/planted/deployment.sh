# shellcheck shell=bash
# Compression between nodes, and hints that repeat a write.

plant 'compression: a node does not wait for the feature level' \
  --test ./internal/test/sim/life TestCompressionNeedsTheSettingAndTheFeatureLevel \
  --edit node/compression.go 's/< schema.FeatureCompression/< schema.FeatureCompression-1/'

plant 'compression: a batch is sent with the header of the batch before' \
  --test ./transport/internal/compress TestExpandGivesThePlainFrame \
  --edit transport/internal/compress/compress.go 's/bytes.HasPrefix(e.plain, head)/len(e.plain) >= len(head)/'

plant 'repeats: any stored row under the key makes a hint a repeat' \
  --test ./replica TestLateWritesAreStored \
  --edit storage/batch_read.go 's/bytes.Equal(stored, value)/stored != nil/'

plant 'repeats: a row that may be dropped with damage makes a hint a repeat' \
  --test ./replica TestHintsForDamagedRangesAreStored \
  --edit replica/repeats.go 's/if r.InQuarantine(/if false \&\& r.InQuarantine(/'
