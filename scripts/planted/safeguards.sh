# shellcheck shell=bash
# Safeguards against deletion, in the commands and routes that hold them.

plant 'safeguards: a preview trusts an old catalog' \
  --test ./internal/test/sim TestPreviewOfAStaleNodeIsRefused \
  --edit internal/frontend/admin/confirm.go 's/s.env.Catalog.AwaitNewest(ctx)/ctx.Err()/'

plant 'safeguards: an undrop brings back a shorter period' \
  --test ./internal/test/sim TestUndropKeepsTheLongerPeriod \
  --edit internal/model/schema/online.go 's/t.keepLongerRetention(holder)/_ = holder/'

plant 'safeguards: routes ignore ?dry_run' \
  --test ./internal/test/sim TestPeriodDeletesOnlyWhatItsPreviewShows \
  --edit internal/frontend/admin/access.go 's/r.URL.Query().Has("dry_run")/false/'

plant 'safeguards: the dry run of a rule sets the rule' \
  --test ./internal/test/sim TestRuleDeletesOnlyWhatItsPreviewShows \
  --edit internal/frontend/admin/stream_retention.go 's/if !request.DryRun {/if true {/'

plant 'safeguards: a restore keeps a period that deletes its rows' \
  --test ./internal/test/sim TestRestoreOutlastsRetention \
  --edit internal/backup/target/changes.go 's/oldest != nil && /oldest != nil \&\& false \&\& /'

plant 'safeguards: forget deletes a table that it has not listed' \
  --test ./internal/test/e2e TestSafeguardsOfOneNode \
  --edit cmd/dunlin/table_forget.go 's/if !slices.ContainsFunc(list.Tables, shown) {/if false \&\& !slices.ContainsFunc(list.Tables, shown) {/'

plant 'safeguards: a removal needs no --yes with --accept-data-loss' \
  --test ./internal/test/e2e TestSafeguardsOfRemovals \
  --edit cmd/dunlin/change.go 's/if op.needsYes != nil {/if op.needsYes != nil \&\& !r.AcceptDataLoss {/'

plant 'safeguards: a backup merges a much older directory' \
  --test ./internal/test/e2e TestSafeguardsOfSnapshots \
  --edit internal/backup/datadir/coverage.go 's/if !s.opts.AllowDeletedRows {/if false {/'
