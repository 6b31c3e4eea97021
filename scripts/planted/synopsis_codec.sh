# shellcheck shell=bash
# The trigram filters and columns of packs, and their encoding.

plant 'synopsis codec: an escape hides a word' \
  --test ./internal/format/synopsis TestFilterExcludesNoMatch \
  --edit internal/format/synopsis/builder.go 's/&& words.HasOtherSpelling(row.Data)/\&\& words.HasOtherSpelling(nil)/'

plant 'synopsis codec: the filter omits a row that is not plain' \
  --test ./internal/format/synopsis TestFilterHasEveryTrigram \
  --edit internal/format/synopsis/builder.go 's/b.trigrams.add(row.Data)/if row.Plain { b.trigrams.add(row.Data) }/'

plant 'synopsis codec: the filter omits the end of the data' \
  --test ./internal/format/synopsis TestFilterHasEveryTrigram \
  --edit internal/format/synopsis/trigrams.go 's/range data\[i:\]/range data[i:i]/'

plant 'synopsis codec: the filter does not fold case' \
  --test ./internal/format/synopsis TestFilterHasEveryTrigram \
  --edit internal/format/synopsis/filter.go 's/= uint8(code), uint8(code)/= uint8(code), uint8(code) ^ (upper[code]^alphabet[code])>>5/'

plant 'synopsis codec: folded bytes of the filter replace each other' \
  --test ./internal/format/synopsis TestFilterHasEveryTrigram \
  --edit internal/format/synopsis/trigrams.go 's/hexByte(i) |= b/hexByte(i) = b/'

plant 'synopsis codec: a short alternative is ignored' \
  --test ./internal/format/synopsis TestQueryNeedsAWordOfEachGroup \
  --edit internal/format/synopsis/filter.go '/if trigrams == nil {/,/}/s/return nil/continue/'

plant 'synopsis codec: one missing alternative excludes a pack' \
  --test ./internal/format/synopsis TestQueryNeedsAWordOfEachGroup \
  --edit internal/format/synopsis/filter.go 's/if !f.lacksWord(word) {/if !f.lacksWord(group[0]) \&\& word != nil {/'

plant 'synopsis codec: all filters have the same collisions' \
  --test ./internal/format/synopsis TestOneWordIsNoFalseHitInEveryPack \
  --edit internal/format/synopsis/filter.go 's/uint64(t) + f.salt/uint64(t)/'

plant 'synopsis codec: an unknown row counts as empty' \
  --test ./internal/format/synopsis TestUnknownRowLeavesOnlyTheHeader \
  --edit internal/format/synopsis/builder.go 's/if row.Unknown {/if false {/'

plant 'synopsis codec: a filter keeps the trigrams of earlier packs' \
  --test ./internal/format/synopsis TestSynopsisDescribesItsRows \
  --edit internal/format/synopsis/builder.go '/b.trigrams.reset()/d'

plant 'synopsis codec: the last expiry counts' \
  --test ./internal/format/synopsis TestSynopsisDescribesItsRows \
  --edit internal/format/synopsis/builder.go 's/min(h.expires, row.Expires)/row.Expires/'

plant 'synopsis codec: the checksum is not compared' \
  --test ./internal/format/synopsis TestDamagedSynopsisIsMissing \
  --edit internal/format/synopsis/header.go 's/if crc32.Checksum(/if false \&\& crc32.Checksum(/'

plant 'synopsis codec: an unknown version is read' \
  --test ./internal/format/synopsis TestDamagedSynopsisIsMissing \
  --edit internal/format/synopsis/header.go 's/h.version != Version1 && h.version != Version2/false/'

plant 'synopsis codec: a code may have no value' \
  --test ./internal/format/synopsis TestMalformedSynopsisIsSurvived \
  --edit internal/format/synopsis/column.go 's/width)) >= values/width)) > values/'

plant 'synopsis codec: another hash keeps the version' \
  --test ./internal/format/synopsis TestStoredSynopsisIsRead \
  --edit internal/format/synopsis/filter.go 's/hash>>32) \* mixer/hash>>31) * mixer/'

plant 'synopsis codec: values with equal ends are one value' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/column.go 's/len(value) <= 8 || bytes.Equal/true || bytes.Equal/'

plant 'synopsis codec: values of unequal lengths are one value' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/column.go 's/ && int(e.to-e.from) == len(value)//'

plant 'synopsis codec: a column keeps the escapes of a value' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/fields.go 's/len(f.column.entries) > known/len(f.column.entries) < known/'

plant 'synopsis codec: a nested field has a column apart from its flat name' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/fields.go 's/if bytes.Equal(b.fields\[i\].name, name)/if false/'

plant 'synopsis codec: an escaped key is a name' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/fields.go 's/if bytes.IndexByte(key, \(.*\) >= 0 ||/if/'

plant 'synopsis codec: white space is the value of a known key' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/fields.go 's/ && data\[end\] > . .//'

plant 'synopsis codec: a renamed field has a column' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/reader.go 's/if isReserved(label) {/if false {/'

plant 'synopsis codec: a field without a column is absent' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/reader.go 's/ && r.filter.lacksKeyOf(label)//'

plant 'synopsis codec: a text line lacks a field without an error' \
  --test ./internal/format/synopsis TestFieldsEqualTheLabelsOfJSON \
  --edit internal/format/synopsis/reader.go 's/if !in.Failed() && /if /'

plant 'synopsis codec: a column hides labels that are too large' \
  --test ./internal/format/synopsis TestLimitsOfFields \
  --edit internal/format/synopsis/fields.go 's/ || len(data) > maxDataSize//'
