# shellcheck shell=bash
# Who may read and change what: users, tenants and the console.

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

plant 'append: a bulk line replaces a stored event' \
  --test ./internal/frontend/httpapi TestAppendPermissionChangesNoEvent \
  --edit internal/frontend/httpapi/ingest/batch.go 's/ && b.request.Restricted(stream)/ \&\& false/'

plant 'labels: the cache ignores rights' \
  --test ./internal/frontend/httpapi TestOnlyExpensiveListsAreCached \
  --edit internal/frontend/httpapi/describe/cache.go 's/readable != nil {/readable != nil \&\& false {/'

plant 'labels: a selector on names reaches another tenant' \
  --test ./internal/logql TestScripts \
  --edit internal/logql/selector.go 's/isForeign := p.tenantPrefix != ""/isForeign := false/'

plant 'labels: a replica does not learn the tenant' \
  --test ./internal/logql TestScripts \
  --edit internal/logql/encode.go 's/url.QueryEscape(p.tenant)/url.QueryEscape("")/'

plant 'live tail: a lost right goes unnoticed' \
  --test ./internal/frontend/httpapi TestLiveTailSaysWhyItEnds \
  --edit internal/frontend/httpapi/loki_tail.go 's/&w.caller, followed.Readable)/\&w.caller, new(engine.Streams))/'

plant 'life and push: a tail of a prefix shows other tenants' \
  --test ./internal/test/sim/life TestPushedLines \
  --edit internal/frontend/httpapi/tail/reader.go 's/case d.q.Tenant != "" &&/case false \&\&/'

plant 'monitoring: the metrics need no login' \
  --test ./internal/frontend/admin TestAScrapeWithoutALoginGets401 \
  --edit internal/frontend/admin/access.go 's/who == monitors && s.env.PublicMetrics/who == monitors/'

plant 'monitoring: the parameter overrides the tenant header' \
  --test ./internal/frontend/httpapi TestScrapeNamesItsTenant \
  --edit internal/frontend/httpapi/scrape_format.go 's/inHeader != "" && tenant != inHeader/false/'

plant 'idempotency: two users share their keys' \
  --test ./internal/frontend/httpapi TestAnIdempotencyKeyMergesOnlyRepeatedRequests \
  --edit internal/frontend/httpapi/idempotency.go 's/len(w.caller.Name), w.caller.Name, key/0, "", key/'

plant 'query engine: replicas ignore rights' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/peer/round/collector.go 's/c.call.Streams.Has(stream) && //'

plant 'loki: a query ignores rights' \
  --life 1 'outside the range|points without events|and the model| of .* has "' \
  --edit internal/frontend/httpapi/search.go 's/^\ts.options.Readable, err = /\t_, err = /' \
  --edit internal/frontend/httpapi/search_rights.go 's/caller, s.options.Readable)/caller, new(engine.Streams))/' \
  --edit internal/frontend/httpapi/search.go 's/s.w.caller, s.options.Readable)/s.w.caller, new(engine.Streams))/'

plant 'query columns: a tenant wants all streams' \
  --test ./internal/peer/round TestPlan \
  --edit internal/logql/needs.go 's/p.tenantPrefix == "" && //'

plant 'results: the sample for a warning ignores rights' \
  --test ./internal/frontend/httpapi TestLokiRequests \
  --edit internal/frontend/httpapi/search_warnings.go 's/request.Progress = nil/request.Progress, request.Readable = nil, nil/'

plant 'tenants: a new route ignores the header' \
  --test ./internal/frontend/httpapi TestTenantHeaderRefuses \
  --edit internal/frontend/httpapi/tenant.go 's/return tenancy.ErrUnconfined/return nil/'

plant 'tenants: a named stream is not checked' \
  --test ./internal/frontend/httpapi TestNoRouteShowsAnotherTenant \
  --edit internal/frontend/httpapi/tenant.go 's/CheckStream(\[\]byte(w.grant.On.Stream))/CheckStream(nil)/'

plant 'client: a CA file that verifies nothing replaces the old CAs' \
  --test ./client TestClientsFollowTheirCAFile \
  --edit client/nodehttp/trust.go 's/if err == nil {/if true {/'
