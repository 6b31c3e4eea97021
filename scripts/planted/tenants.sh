# shellcheck shell=bash
# The header X-Scope-OrgID on routes other than queries.

plant 'tenants: a new route ignores the header' \
  --test ./internal/frontend/httpapi TestTenantHeaderRefuses \
  --edit internal/frontend/httpapi/tenant.go 's/return tenancy.ErrUnconfined/return nil/'

plant 'tenants: a named stream is not checked' \
  --test ./internal/frontend/httpapi TestNoRouteShowsAnotherTenant \
  --edit internal/frontend/httpapi/tenant.go 's/CheckStream(\[\]byte(w.grant.On.Stream))/CheckStream(nil)/'

plant 'tenants: the cursor of a listing names a hidden stream' \
  --test ./internal/frontend/httpapi TestTenantPagesThroughStreams \
  --edit internal/frontend/httpapi/tenant.go 's/w.tenant.Hides(page.Next)/w.tenant.Hides(nil)/'

plant 'tenants: the cursor of a tail names a hidden stream' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_alone.go 's/ || d.q.Tenant != ""//'
