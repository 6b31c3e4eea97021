# shellcheck shell=bash
# Warnings and questions before redundancy is given up.

plant 'guards: ALTER KEYSPACE leaves out a datacenter without a warning' \
  --test ./internal/test/e2e TestLeavingOutADatacenter \
  --edit internal/frontend/cql/define/keyspace.go 's/ReductionOf(p.view, k.Name, \*to.Replication)/ReductionOf(p.view, k.Name, was)/'

plant 'guards: a datacenter is dropped without a question' \
  --test ./internal/test/e2e TestLeavingOutADatacenter \
  --edit cmd/dunlin/keyspace.go 's/if plan.Started || len/if !plan.Started || len/'
