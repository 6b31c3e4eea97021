# shellcheck shell=bash
# Compression between nodes, and the limits of a container.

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
