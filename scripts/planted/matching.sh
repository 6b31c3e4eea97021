# shellcheck shell=bash
# Which events a query matches: escapes, levels, and the versions of the language.

plant 'matching: escapes are not decoded' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/logql/line.go 's/return jsontext.Unescaped(r.stored, &r.scratch)/return nil/'

plant 'matching: the stored form of a string is not searched' \
  --test ./internal/logql TestLineFiltersSeeStoredAndDecodedText \
  --edit internal/logql/line.go 's/return r.stored$/return nil/'

plant 'matching: a pack is skipped for a character that JSON escapes' \
  --test ./internal/query TestEscapedTextIsFoundInSealedPacks \
  --edit internal/format/words/derive.go "s/return r >= utf8.RuneSelf || \(.*\) }/return r < utf8.RuneSelf \&\& \1 }/"

plant 'matching: a sealed pack with an escaped word is skipped' \
  --test ./internal/query TestEscapedTextIsFoundInSealedPacks \
  --edit internal/format/words/words.go 's/return hasOtherSpelling(text, s.foldsBeyondASCII)/return false/'
