# shellcheck shell=bash
# The trigram filters and columns of packs, and their encoding.

plant 'synopsis codec: an escape hides a word' \
  --test ./internal/format/synopsis TestFilterExcludesNoMatch \
  --edit internal/format/synopsis/builder.go 's/&& words.HasOtherSpelling(row.Data)/\&\& words.HasOtherSpelling(nil)/'

plant 'synopsis codec: the filter omits a row that is not plain' \
  --test ./internal/format/synopsis TestFilterHasEveryTrigram \
  --edit internal/format/synopsis/builder.go 's/b.trigrams.add(row.Data)/if row.Plain { b.trigrams.add(row.Data) }/'

plant 'synopsis codec: the checksum is not compared' \
  --test ./internal/format/synopsis TestDamagedSynopsisIsMissing \
  --edit internal/format/synopsis/header.go 's/if crc32.Checksum(/if false \&\& crc32.Checksum(/'

plant 'synopsis codec: an unknown version is read' \
  --test ./internal/format/synopsis TestDamagedSynopsisIsMissing \
  --edit internal/format/synopsis/header.go 's/h.version != Version1 && h.version != Version2/false/'

plant 'synopsis codec: another hash keeps the version' \
  --test ./internal/format/synopsis TestStoredSynopsisIsRead \
  --edit internal/format/synopsis/filter.go 's/hash>>32) \* mixer/hash>>31) * mixer/'
