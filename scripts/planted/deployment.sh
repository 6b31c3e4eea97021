# shellcheck shell=bash
# Compression between nodes, and hints that repeat a write.

plant 'compression: a node does not wait for the feature level' \
  --test ./internal/test/sim/life TestCompressionNeedsTheSettingAndTheFeatureLevel \
  --edit internal/node/compression.go 's/< schema.FeatureCompression/< schema.FeatureCompression-1/'

plant 'compression: a batch is sent with the header of the batch before' \
  --test ./internal/peer/transport/compress TestExpandGivesThePlainFrame \
  --edit internal/peer/transport/compress/compress.go 's/bytes.HasPrefix(e.plain, head)/len(e.plain) >= len(head)/'

plant 'repeats: any stored row under the key makes a hint a repeat' \
  --test ./internal/replica TestLateWritesAreStored \
  --edit storage/batch_read.go 's/bytes.Equal(stored, value)/stored != nil/'

plant 'repeats: a row that may be dropped with damage makes a hint a repeat' \
  --test ./internal/replica TestHintsForDamagedRangesAreStored \
  --edit internal/replica/repeats.go 's/if r.InQuarantine(/if false \&\& r.InQuarantine(/'
