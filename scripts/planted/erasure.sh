# shellcheck shell=bash
# An erasure leaves no copy, and deletes nothing else.

plant 'erasure: only listed windows are wiped' \
  --test ./internal/test/sim TestErasureAfterDeparture \
  --edit internal/replica/eraser_footprint.go 's/p.rows, p.unlisted)/p.rows)/'

plant 'erasure: undelivered writes are not awaited' \
  --test ./internal/query/survey TestErasureWaitsForUndeliveredWrites \
  --edit internal/query/survey/settled.go 's/k.env.Undelivered == nil/true/'

plant 'erasure: a single node drops later events' \
  --test ./internal/replica TestDropHidden \
  --edit internal/replica/eraser_hidden.go 's/record.PurgeForm{})/record.PurgeForm{Deleted: 1 << 32})/'

plant 'erasure by a query: overwritten versions are overlooked' \
  --test ./internal/query/survey/eventscan TestScanTellsMatchesFromOldVersions \
  --edit internal/query/survey/eventscan/visitor.go 's/exceeds(contentOf(&v.merged))/exceeds(contentOf(\&v.row))/'

plant 'erasure by a query: a stale replica deletes a later version' \
  --test ./internal/frontend/httpapi TestErasureSparesALaterVersion \
  --edit coordinator/rows/maker.go '/row.Deletion.Timestamp = timestamp/d'

plant 'erasure by a query: the routes accept a query that matches too much' \
  --test ./internal/frontend/httpapi TestErasureRefusesWideQueries \
  --edit internal/frontend/httpapi/erasure.go 's/(causes.CheckErasure(program)); ok/(causes.CheckErasure(program)); ok \&\& false/'

plant 'erasure: a restart forgets running erasures' \
  --test ./internal/test/sim TestClusterFinishesErasures \
  --edit internal/erasures/journal.go 's/if json.Unmarshal(line, &r) == nil {/if json.Unmarshal(line, \&r) != nil {/'

plant 'erasure: dead letters stay' \
  --test ./internal/test/sim TestClusterFinishesErasures \
  --edit internal/query/survey/eventscan/copies.go 's/case mayBeLetter:/case mayBeLetter \&\& false:/'

plant 'erasure: the dead letter of a later event is deleted' \
  --test ./internal/test/sim TestErasureOfAnOldClientCoversCopies \
  --edit internal/erasures/copies.go 's/return data == nil && err == nil, err/return data == nil || err == nil, err/'

plant 'reclaim: an erasure misses the last file of its span' \
  --test ./storage TestWipeRewritesOnlyWhatWasErased \
  --edit storage/listing.go '/^\tadd(s)$/d'

plant 'synopses: an erasure leaves their files alone' \
  --test ./storage/internal/runs TestRemnantsCoverSynopses \
  --edit storage/internal/runs/inspect.go 's/append(append(spans, part.PhysicalSpan), .*/append(spans, part.PhysicalSpan)/'

plant 'undo: erasure leaves the truncated events' \
  --test ./internal/test/sim TestEraseCoversTruncatedEvents \
  --edit internal/model/schema/view.go 's/copies = append(copies, t)/_ = t/'

plant 'rewrites: an erasure overlooks events that are ahead of the clocks' \
  --test ./internal/test/sim TestEraseCoversEventsAheadOfTheClocks \
  --edit internal/query/survey/begin.go 's/at := max(clock, hlc.Timestamp(newest.Timestamp))/at := clock/'

plant 'archive: an erasure leaves old versions' \
  --test ./internal/backup/archive TestErasureRemovesOnlyTheVersionsWithAMatch \
  --edit internal/backup/erase.go 's/if len(e.versions.doomed) == 0 {/if true {/'

plant 'archive: an erasure removes old versions of a damaged replacement' \
  --test ./internal/backup/archive TestErasureKeepsVersionsUntilTheirReplacementIsIntact \
  --edit internal/backup/erase_versions.go 's/case len(e.state.unreached) > 0:/case false:/'

plant 'erasure: an accepted log casts no doubt on the deletes' \
  --test ./internal/test/sim TestErasureByAQueryDoubtsAnAcceptedLog \
  --edit internal/node/erasures.go 's/err != nil || len(logs) == 0 {/err != nil || len(logs) >= 0 {/'

plant 'read-ahead: later pages show deleted events' \
  --test ./internal/test/sim/life TestDeletesBetweenPages \
  --edit internal/query/readahead.go 's/if !answer.Outdates(read.batch.origin) {/if _ = answer; true {/'

plant 'erasure: a restore brings an erased stream back' \
  --test ./internal/test/sim TestRestoreLeavesOutErasedStreams \
  --edit internal/backup/restore/erased.go 's/if at == 0 {/if at >= 0 {/'

plant 'erasure: a restore leaves an undone erasure certified' \
  --test ./internal/test/sim TestRestoreNamesTheErasuresThatItUndoes \
  --edit internal/erasures/restored.go 's/if !r.Restored {/if r.Restored {/'
