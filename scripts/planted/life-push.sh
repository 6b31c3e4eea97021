# shellcheck shell=bash
# Bugs of pushed lines, which the life simulation's model and evaluator must find on a real cluster.

plant 'life and push: a retry is stored twice' \
  --life 2 'has the id|twice' \
  --edit internal/frontend/httpapi/push/id.go 's/sha256.Sum256(data)/sha256.Sum256(time.Now().AppendFormat(nil, time.RFC3339Nano))/'

plant 'life and push: lines of one instant lose their order' \
  --life 2 'out of order' \
  --edit internal/frontend/httpapi/push/positions.go 's/^\treturn position$/\treturn 0/'

plant 'life and push: a tail of a prefix shows other tenants' \
  --test ./internal/test/sim/life TestPushedLines \
  --edit internal/frontend/httpapi/tail/reader.go 's/case d.q.Tenant != "" &&/case false \&\&/'

plant 'life and push: a selector on names shows other tenants' \
  --life 2 'outside the range|points without events|and the model| of .* has "' \
  --edit internal/logql/selector.go 's/isForeign := p.tenantPrefix != ""/isForeign := false/'
