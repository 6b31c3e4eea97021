# shellcheck shell=bash
# The losses of consumer groups to retention.

plant 'group backlog: a dropped exception overtakes without notice' \
  --test ./internal/test/sim/life TestRetentionOvertakesAGroup \
  --edit internal/node/expiry/rules.go 's/Watch(ctx, next.Schema,/Watch(ctx, next.Schema.WithStreamRulesSuspended(),/'
