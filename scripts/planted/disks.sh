# shellcheck shell=bash
plant 'power loss: a write is acknowledged before its sync' \
  --test ./internal/test/e2e TestDiskLosesPower \
  --edit storage/committer.go 's/if e.cfg.Durability != Periodic {/if false {/' \
  --edit storage/committer.go 's/done.synced = c.engine.cfg.Durability != Periodic/done.synced = false/' \
  --edit storage/committer.go '/^\te.syncer.dirty()$/d'
plant 'power loss: a new directory is not synced into its parent' \
  --test ./internal/test/e2e TestDiskLosesPower \
  --edit storage/directory.go 's/return stopmark.SyncDir(fs, filepath.Dir(filepath.Clean(dir)))/_ = filepath.Dir; return nil/'
