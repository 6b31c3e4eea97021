# shellcheck shell=bash
# Bugs of pauses, of the count of dead letters, and of scrapes.

plant 'pauses: a paused group grants its parts' \
  --test ./internal/test/sim/life TestPausedGroupSpendsNoAttempt \
  --edit internal/consumers/group/sync.go 's/ || s.Pause != nil//'

plant "pauses: a worker ignores the handler's delay" \
  --test ./internal/test/sim/life TestWorkerWaitsForTheHandlersDelay \
  --edit client/consume_batch.go 's/cmp.Or(r.delay, /cmp.Or(0, /'

plant 'letters: a replayed letter still waits' \
  --test ./internal/test/sim/life TestWorkersHandleOrDeadLetterEachEvent \
  --edit internal/consumers/groupstore/deadletters/tally.go 's/case finished:/case finished \&\& false:/'

plant 'letters: the letters of an older worker count as none' \
  --test ./internal/consumers/group TestStoriesOfLetterStreams \
  --edit internal/consumers/group/letterstreams.go 's/s.LetterStreams.Unnamed = &letter/_ = letter/'

plant 'scrapes: a user without rights gets a zero' \
  --test ./httpapi TestScrapeKeepsTenantsAndRights \
  --edit httpapi/search_scrape.go 's/len(selected.Prefixes) > 0/len(selected.Prefixes) >= 0/'
