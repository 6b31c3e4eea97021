# shellcheck shell=bash
# The Go client.

plant 'client: the retry of a batched append takes a new timestamp' \
  --test ./client TestRetriesAfterABatch \
  --edit client/request.go 's/if !r.stamped || r.failed != nil {/if !r.stamped {/'

plant "client: another event's acknowledgement counts" \
  --test ./client TestRetriesAfterABatch \
  --edit client/batch_request.go 's/ \&\& l.ID == m.name.id.String():/:/'

plant 'client: two versions of an event share a timestamp' \
  --test ./client TestVersionsOfOneEventGetTwoTimestamps \
  --edit client/batcher.go 's/return !repeated \&\& /_ = repeated\n\treturn /'

plant 'client: a refused retry says that the write was not applied' \
  --test ./client TestARefusedRetryKeepsTheDoubt \
  --edit client/request.go 's/ok \&\& r.inDoubt {/ok \&\& false {/'

plant 'client: a CA file that verifies nothing replaces the old CAs' \
  --test ./client TestClientsFollowTheirCAFile \
  --edit client/nodehttp/trust.go 's/if err == nil {/if true {/'
