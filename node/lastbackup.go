package node

import (
	"context"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/internal/measure/metric"
	"github.com/dunlindb/dunlin/internal/nodehttp/apitypes"
)

// RecordBackup records in the catalog that a backup of the whole cluster has just finished.
func (n *Node) RecordBackup(ctx context.Context, r apitypes.BackupReport) error {
	// A time in the future would silence the alert on old backups.
	if err := n.unfit(); err != nil {
		return document.Conflictf("report the backup to another node: %v", err)
	}
	backup := document.Backup{ID: r.ID, Destination: r.Destination, Endpoint: r.Endpoint, Finished: n.wall.Now().UTC()}
	return n.catalog.Propose(ctx, func(d document.Document) (document.Document, error) {
		return d.RecordBackup(backup)
	})
}

// LastBackup is the last backup of the whole cluster, or nil if none was recorded.
func (n *Node) LastBackup() *apitypes.LastBackup {
	doc := n.catalog.Document()
	if doc == nil || doc.LastBackup == nil {
		return nil
	}
	return new(apitypes.LastBackup(*doc.LastBackup))
}

func (n *Node) exportLastBackup() {
	metric.MustSet(n.env.Registry, "dunlin_backup_").GaugeFunc("last_success_seconds",
		"Unix time at which the last backup of the whole cluster finished; 0 if there has been none. It is the same on all nodes.", func() float64 {
			last := n.LastBackup()
			if last == nil {
				return 0
			}
			return float64(last.Finished.Unix())
		})
}
