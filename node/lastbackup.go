package node

import (
	"context"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/client"
)

// RecordBackup records in the catalog that a backup of the whole cluster has just finished.
func (n *Node) RecordBackup(ctx context.Context, id, destination string) error {
	// A time in the future would silence the alert on old backups.
	if err := n.unfit(); err != nil {
		return document.Conflictf("report the backup to another node: %v", err)
	}
	backup := document.Backup{ID: id, Destination: destination, Finished: n.wall.Now().UTC()}
	return n.catalog.Propose(ctx, func(d document.Document) (document.Document, error) {
		return d.RecordBackup(backup)
	})
}

// LastBackup is the last backup of the whole cluster, or nil if none was recorded.
func (n *Node) LastBackup() *client.LastBackup {
	doc := n.catalog.Document()
	if doc == nil || doc.LastBackup == nil {
		return nil
	}
	return new(client.LastBackup(*doc.LastBackup))
}
