package client

import (
	"context"
	"time"
)

// BackupReport tells a cluster that a backup of it has finished.
type BackupReport struct {
	ID          string `json:"id"`
	Destination string `json:"destination"`        // a directory or a URL, without credentials
	Endpoint    string `json:"endpoint,omitempty"` // of an S3 server, if --endpoint named one
	// Tables are the only tables in the backup. If it is empty, the backup has the whole cluster.
	Tables []string `json:"tables,omitempty"`
}

// LastBackup is the last backup of the whole cluster.
type LastBackup struct {
	ID          string    `json:"id"`
	Destination string    `json:"destination"`
	Endpoint    string    `json:"endpoint,omitempty"`
	Finished    time.Time `json:"finished"`
}

// BackupRecorded is the response to a BackupReport.
type BackupRecorded struct {
	// Recorded is false for a backup of some tables, which goes only to the audit log.
	Recorded   bool        `json:"recorded"`
	LastBackup *LastBackup `json:"last_backup,omitempty"`
}

// ReportBackup records a finished backup, for dunlin_backup_last_success_seconds and "dunlin doctor".
// It needs a majority of the members, and is safe to repeat. A node of release 0.2 responds with a
// Problem of status 404.
func (a *Admin) ReportBackup(ctx context.Context, report BackupReport) (BackupRecorded, error) {
	return decoded[BackupRecorded](a.send(ctx, "/v1/backups", report))
}
