# shellcheck shell=bash
# Warnings and questions before redundancy is given up, and the doctor's notes about it.

plant 'guards: ALTER KEYSPACE leaves out a datacenter without a warning' \
  --test ./internal/test/e2e TestLeavingOutADatacenter \
  --edit cql/define/keyspace.go 's/ReductionOf(p.view, k.Name, \*to.Replication)/ReductionOf(p.view, k.Name, was)/'

plant 'guards: a datacenter is dropped without a question' \
  --test ./internal/test/e2e TestLeavingOutADatacenter \
  --edit cmd/dunlin/keyspace.go 's/if plan.Started || len/if !plan.Started || len/'

plant 'guards: a zone with half of the members keeps the majority' \
  --test ./internal/diagnose/doctor TestFiles \
  --edit internal/diagnose/doctor/tolerance.go 's/2\*up <= voters/2*up < voters/'

plant 'guards: the doctor misses a setting with two values' \
  --test ./internal/diagnose/doctor TestFiles \
  --edit internal/diagnose/doctor/settings.go 's/len(holders\[key\]) < 2/len(holders[key]) < 3/'
