# shellcheck shell=bash
# Buffers that the memory budget lends.

plant 'budget: a backup chunk aliases the pooled buffer' \
  --test ./internal/backup/rowchunk TestAChunkOutlivesTheNext \
  --edit internal/backup/rowchunk/encoder.go 's/return append(dst, c.output.Bytes()...), nil/return c.output.Bytes(), nil/'
