# shellcheck shell=bash
# Users, logins and the console.

plant 'users: one that is dropped stays in the policy' \
  --test ./internal/test/sim TestUsersUnderPartitions \
  --edit internal/cluster/catalog/decided.go 's/has.UsersHash() == e.UsersHash()/len(has.Doc.Users) >= len(e.Doc.Users)/'

plant 'console: an open cluster serves data to other machines' \
  --test ./internal/frontend/console TestAnOpenClusterServesDataOnlyToItsOwnMachine \
  --edit internal/frontend/console/access.go 's/ || isLocal(r) {/ || true {/'

plant 'console: CQL skips the origin check' \
  --test ./internal/frontend/console TestCQLChecksOriginAndLogin \
  --edit internal/frontend/console/cql.go 's/if !c.guard(w, r) {/if false {/'

plant 'ticket: it outlasts its password' \
  --test ./internal/frontend/console TestATicketEnds \
  --edit internal/frontend/login/ticket.go 's/mac.Write(password\[:\])/mac.Write(password[:0])/'

plant 'ticket: a connection remembers it' \
  --test ./internal/frontend/console TestATicketEnds \
  --edit internal/frontend/login/http.go 's/ && !c.byTicket//'

plant 'append: a bulk line replaces a stored event' \
  --test ./internal/frontend/httpapi TestAppendPermissionChangesNoEvent \
  --edit internal/frontend/httpapi/ingest/batch.go 's/ && b.request.Restricted(stream)/ \&\& false/'

plant 'append: a tail delivers a version that has had no effect' \
  --test ./storage TestChangesShowTheEarliestVersion \
  --edit storage/changes.go 's/ || row.HasVersions()$//'

plant 'append: a second round leaves its first round in force' \
  --test ./internal/model/record TestRestrictedVersionsMergeInAnyOrder \
  --edit internal/model/record/restricted.go 's/withdrawn = append(withdrawn, v.killed())/withdrawn = append(withdrawn, v)/'

plant 'append: an open batch backdates a line' \
  --test ./internal/frontend/httpapi TestOpenBatchDoesNotBackdateALine \
  --edit internal/frontend/httpapi/ingest/batch.go 's/if b.maker.Restricted && time.Since/if false \&\& time.Since/'
