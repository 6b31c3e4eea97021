# shellcheck shell=bash
# Where an erasure looks, and what retention frees.

plant 'erasure: only listed windows are wiped' \
  --test ./internal/test/sim TestErasureAfterDeparture \
  --edit internal/replica/footprint.go 's/p.rows, p.unlisted)/p.rows)/'

plant 'erasure: only listed windows are wiped, in a life' \
  --test ./internal/test/sim/life TestErasureOfAnEmptiedWindow \
  --edit internal/replica/footprint.go 's/p.rows, p.unlisted)/p.rows)/'

plant 'erasure: the windows between listed ones are left out' \
  --test ./internal/replica TestOtherWindows \
  --edit internal/replica/footprint.go 's/lower = record.After(record.AppendWindowPrefix(nil, table, w))/lower = record.AppendWindowPrefix(nil, table, w+2)/'

plant 'erasure: hints that are turned off are overlooked' \
  --test ./internal/test/sim TestErasureWaitsForHintsThatAreTurnedOff \
  --edit internal/node/custody/outstanding.go 's/if !stored || err != nil {/if stored || !stored {/'

plant 'erasure: a single node waits for tombstone GC' \
  --test ./internal/test/sim TestErasureOnOneNode \
  --edit internal/query/survey/settled.go 's/v.Ring.Members() == 1/v.Ring.Members() == 0/'

plant 'erasure: a single node does not wait for writes under way' \
  --test ./internal/test/sim TestErasureOnOneNode \
  --edit internal/query/survey/settled.go 's/Add(k.env.Alone.Lag)/Add(-time.Hour)/'

plant 'erasure: a single node drops later events' \
  --test ./internal/replica TestDropHidden \
  --edit internal/replica/hidden.go 's/record.PurgeForm{})/record.PurgeForm{Deleted: 1 << 32})/'

plant 'erasure: retention leaves the files of synopses' \
  --test ./storage TestRetentionExcisesSynopses \
  --edit storage/internal/runs/edit.go 's/e.cutSynopses(src, span, bounds)/e.deleteSynopses(src, span)/'

plant 'erasure: retention skips windows without rows' \
  --test ./storage TestRetentionExcisesSynopses \
  --edit storage/windows.go '/e.exciseRemnants(Span/d'

plant 'erasure: the search of files overlooks split records' \
  --test ./internal/test/remains TestFindsARecordAcrossBlocksOfALog \
  --edit internal/test/remains/formats.go 's/{7, 11, 19}/{7, 11, 11}/'

plant 'erasure: undelivered writes are not awaited' \
  --test ./internal/query/survey TestErasureWaitsForUndeliveredWrites \
  --edit internal/query/survey/settled.go 's/k.env.Undelivered == nil/true/'

plant 'erasure by a query: overwritten versions are overlooked' \
  --test ./internal/query/survey/eventscan TestScanTellsMatchesFromOldVersions \
  --edit internal/query/survey/eventscan/visitor.go 's/exceeds(contentOf(&v.merged))/exceeds(contentOf(\&v.row))/'

plant 'erasure by a query: old versions stay on disk' \
  --test ./internal/test/sim TestEraseMatches \
  --edit internal/query/survey/matches_erased.go 's/scanner.Horizon = true,/scanner.Horizon = false,/'

plant 'erasure by a query: a column scan hides unsealed versions' \
  --test ./storage TestSearchShowsOverwrittenFragments \
  --edit storage/search_columns.go 's/EveryFragment: s.q.OnFragment != nil/EveryFragment: false/'

plant 'erasure by a query: the check trusts the search' \
  --test ./internal/test/sim TestEraseMatchesInAHint \
  --edit internal/query/survey/matches_erased.go 's/return m.Written <= int64(s.Began)/return false/'

plant 'erasure by a query: a stale replica deletes a later version' \
  --test ./internal/frontend/httpapi TestErasureSparesALaterVersion \
  --edit coordinator/rows/maker.go '/row.Deletion.Timestamp = timestamp/d'

plant 'erasure by a query: the audit log names the streams' \
  --test ./internal/frontend/httpapi TestErasureKeepsItsSecret \
  --edit internal/frontend/httpapi/erasure.go 's/"the streams of an erasure"/scope.String()/'

plant 'erasure by a query: a retried line stays' \
  --test ./cmd/dunlin/internal/eventerase TestRun \
  --edit cmd/dunlin/internal/eventerase/erase.go 's/!missed && !returned/!missed || returned/'

plant 'erasure by a query: a tail skips an old tombstone' \
  --test ./storage TestTailsSkipNoRow \
  --edit storage/changes.go 's/if live && c.mayBeSuperseded/if false \&\& c.mayBeSuperseded/'

plant 'erasure by a query: bounds lose their nanoseconds' \
  --test ./internal/test/sim TestEraseMatchesLikeAQuery \
  --edit internal/query/survey/eventscan/targets.go 's/q.times.Has(stream, id)/true/'

plant 'erasure by a query: the routes accept a query that matches too much' \
  --test ./internal/frontend/httpapi TestErasureRefusesWideQueries \
  --edit internal/frontend/httpapi/erasure.go 's/(causes.CheckErasure(program)); ok/(causes.CheckErasure(program)); ok \&\& false/'

plant 'erasure by a query: members overlook escaped text' \
  --test ./internal/query/survey/eventscan TestScanTellsMatchesFromOldVersions \
  --edit internal/query/survey/eventscan/scan.go '/program.PrepareErasure()/d'

plant 'erasure by a query: a member that misses escapes is trusted' \
  --test ./internal/query/survey TestMemberThatMissesEscapes \
  --edit internal/query/survey/matches_escapes.go 's/case !page.DecodesEscapes:/case !page.DecodesEscapes \&\& false:/'

plant 'erasure: a restart forgets running erasures' \
  --test ./internal/test/sim TestClusterFinishesErasures \
  --edit internal/erasures/journal.go 's/if json.Unmarshal(line, &r) == nil {/if json.Unmarshal(line, \&r) != nil {/'

plant 'erasure: dead letters stay' \
  --test ./internal/test/sim TestClusterFinishesErasures \
  --edit internal/query/survey/eventscan/copies.go 's/case mayBeLetter:/case mayBeLetter \&\& false:/'

plant 'erasure: the dead letter of a later event is deleted' \
  --test ./internal/test/sim TestErasureOfAnOldClientCoversCopies \
  --edit internal/erasures/copies.go 's/return data == nil && err == nil, err/return data == nil || err == nil, err/'

plant 'erasure: the data of a large dead letter stays in its pack' \
  --test ./internal/test/sim TestErasureOfAnOldClientCoversCopies \
  --edit internal/query/survey/matches_erased.go 's/if len(s.DataStreams) > 0 {/if len(s.DataStreams) < 0 {/'

plant 'erasure: a stall on a dead letter stays' \
  --test ./internal/test/sim TestErasureCoversAStallOnADeadLetter \
  --edit internal/erasures/copies.go 's/range search.held {/range search.held[:0] {/'
