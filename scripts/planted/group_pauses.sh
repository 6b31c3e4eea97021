# shellcheck shell=bash
# Bugs of the count of dead letters, and of scrapes.

plant 'letters: a replayed letter still waits' \
  --test ./internal/test/sim/life TestWorkersHandleOrDeadLetterEachEvent \
  --edit internal/consumers/groupstore/deadletters/tally.go 's/case finished:/case finished \&\& false:/'

plant 'letters: the letters of an older worker count as none' \
  --test ./internal/consumers/group TestStoriesOfLetterStreams \
  --edit internal/consumers/group/letterstreams.go 's/s.LetterStreams.Unnamed = &letter/_ = letter/'

plant 'scrapes: a user without rights gets a zero' \
  --test ./internal/frontend/httpapi TestScrapeKeepsTenantsAndRights \
  --edit internal/frontend/httpapi/search_scrape.go 's/len(selected.Prefixes) > 0/len(selected.Prefixes) >= 0/'
