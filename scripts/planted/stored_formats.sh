# shellcheck shell=bash
# Changes to the format of synopses. Most keep the writer and the reader in step, so that only the
# stored files can find them.

# plant_format NAME TEST FILE EDIT plants a bug in internal/format that a test of stored synopses must find.
plant_format() {
  plant "stored formats: $1" --test ./internal/format/synopsis "$2" --edit "internal/format/$3" "$4"
}

plant_format 'hexadecimal trigrams are permuted in another way' TestStoredSynopsesGiveTheStoredAnswers synopsis/filter.go 's/exact\*317/exact*319/'
plant_format 'two characters change their codes' TestStoredSynopsesGiveTheStoredAnswers synopsis/filter.go 's/xyz_-"/xyz-_"/'
plant_format 'a name is no longer reserved' TestStoredSynopsesGiveTheStoredAnswers synopsis/fields.go 's/ || label == "detected_level"//'
plant_format 'a name keeps its hyphen' TestStoredSynopsesAgreeWithTheLanguage jsontext/flatten.go "s/case isLetter(b) || isDigit(b):/case isLetter(b) || isDigit(b) || b == '-':/"
plant_format 'a dot is a character of words' TestRulesAreAsStored words/words.go "s/b == '_' || /&b == '.' || /"
plant_format 'an array has no form' TestCorpusIsWrittenAsStored columns/form.go "s/ || data\[0\] == '\['//"
plant_format 'data may be a byte longer' TestCorpusIsWrittenAsStored synopsis/fields.go 's/maxDataSize = 32 << 10/& + 1/'
plant_format 'columns get a byte more' TestChoicesAreAsStored synopsis/builder.go 's/keySize   = 25/keySize = 24/'
plant_format 'a character that Unicode folds to s is unknown' TestUnicodeFoldsNoOtherCharacterToASCII words/spelling.go 's/u017f/u017e/'

plant 'stored formats: a pack has another hash' \
  --test ./storage/internal/runs TestStoredPacksHaveTheStoredSynopses \
  --edit storage/internal/runs/synopses.go 's/xxhash.Sum64(encoded)/xxhash.Sum64(encoded[1:])/'

plant 'stored formats: a padded varint is read' \
  --test ./internal/format/varint TestOnlyTheShortestFormWithinTheLimitIsRead \
  --edit internal/format/varint/reader.go 's/padded := size > 1/padded := size > 2/'

plant 'stored formats: a reader reads on after a failure' \
  --test ./internal/format/varint TestFieldsAreReadUntilOneIsCutOff \
  --edit internal/format/varint/reader.go 's/\*r = Reader{failed: true}/r.failed = true/'
