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

plant "client: a program's own transport gets shared requests" \
  --test ./client TestAProgramsOwnTransportSeesEveryContext \
  --edit client/client.go 's/if c.HTTP != nil {/if false {/'

plant 'client: a node that hangs is not avoided after a batch' \
  --test ./client TestANodeThatOutlastsABatchsDeadlinesIsAvoided \
  --edit client/batcher.go 's/b.cancel(reason)/b.cancel(nil)/'

plant 'client: a refused retry says that the write was not applied' \
  --test ./client TestARefusedRetryKeepsTheDoubt \
  --edit client/request.go 's/ok \&\& r.inDoubt {/ok \&\& false {/'

plant 'client: a retry returns to the hung address of a name' \
  --test ./client TestTheNextAttemptGoesToAnotherAddress \
  --edit internal/nodehttp/transport.go '/n.addresses.fail(address)/d'

plant 'client: a CA file that verifies nothing replaces the old CAs' \
  --test ./client TestClientsFollowTheirCAFile \
  --edit internal/nodehttp/trust.go 's/if err == nil {/if true {/'

plant 'client: callers return to a silent node after a second' \
  --test ./client TestASilentNodeCostsOneTimeout \
  --edit client/rotation.go '/n.silent.Store(true)/d'

plant 'client: a dial that slowly finds no route counts as refused' \
  --test ./client TestASilentNodeCostsOneTimeout \
  --edit client/rotation.go 's/ || waited >= silentAfter:/:/'

plant 'client: a silent node is never used again' \
  --test ./client TestASilentNodeCostsOneTimeout \
  --edit client/rotation.go '/c.startProbe(ctx, n)/d'

plant 'client: a call fails without trying an avoided node' \
  --test ./client TestASilentNodeIsTheLastResort \
  --edit client/rotation.go 's/slices.Contains(tried, n)/false/'
