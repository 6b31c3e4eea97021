# shellcheck shell=bash
# Which events a query matches: escapes, levels, and the versions of the language.

plant 'matching: escapes are not decoded' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/query/logql/line.go 's/return jsontext.Unescaped(r.stored, &r.scratch)/return nil/'

plant 'matching: the stored form of a string is not searched' \
  --test ./internal/query/logql TestLineFiltersSeeStoredAndDecodedText \
  --edit internal/query/logql/line.go 's/return r.stored$/return nil/'

plant 'matching: escapes are decoded below the feature level' \
  --test ./internal/query TestQueryKeepsItsRulesWhileTheLevelRises \
  --edit internal/query/logql/line.go 's/otherKnown := r.program.rules < Rules2/otherKnown := false/'

plant 'matching: replicas are not told the rules' \
  --test ./internal/query TestQueryKeepsItsRulesWhileTheLevelRises \
  --edit coordinator/query.go 's/req.Program.Encode()/req.Program.Text()/'

plant 'matching: a pack is skipped for a character that JSON escapes' \
  --test ./internal/query TestEscapedTextIsFoundInSealedPacks \
  --edit internal/format/words/derive.go "s/return r >= utf8.RuneSelf || \(.*\) }/return r < utf8.RuneSelf \&\& \1 }/"

plant 'matching: a sealed pack with an escaped word is skipped' \
  --test ./internal/query TestEscapedTextIsFoundInSealedPacks \
  --edit internal/format/words/words.go 's/return hasOtherSpelling(text, s.foldsBeyondASCII)/return false/'

plant 'matching: two columns choose the candidates of a level' \
  --test ./internal/query TestLevelThatNoReplicaHasAlone \
  --edit internal/query/logql/runner.go 's/r.typeMatches(typ, nil, r.program.usesLevel) || r.recordLevelMatches(data)/r.typeMatches(typ, data, r.program.usesLevel)/'

plant 'matching: the severity number overrides a type that names a level' \
  --test ./internal/query/logql TestLevelsOfNames \
  --edit internal/query/logql/level.go 's/case len(named) > len(dst) || /case len(named) < len(dst) || /'

plant 'matching: a label in capitals is taken for a keyword' \
  --test ./internal/query/logql TestKeywordsInAnyCase \
  --edit internal/query/logql/syntax/case.go 's/return endsOperand(previous) && /return /'
