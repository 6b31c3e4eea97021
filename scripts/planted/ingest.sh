# shellcheck shell=bash
# Input from shippers.

plant 'ingest: a damaged body counts as read' \
  --test ./internal/frontend/httpapi TestNoSuccessForWhatIsLost \
  --edit internal/frontend/httpapi/ingest/bulk.go 's/^\tb.refuseRest(stopped)/&\n\tif errors.As(stopped, new(*problem.DamagedError)) {\n\t\tstopped = nil\n\t}/'

plant 'ingest: a cut line takes the next one with it' \
  --test ./internal/frontend/httpapi TestNoSuccessForWhatIsLost \
  --edit internal/input/loosejson/values.go 's/if v.fallback == 0 || s.long {/if v.fallback >= 0 {/' \
  --edit internal/input/loosejson/values.go 's/s.cutLineEnd(); ok {/s.cutLineEnd(); ok \&\& end < 0 {/'
