package client

import "context"

// ReportBackup records a finished backup, for dunlin_backup_last_success_seconds and "dunlin doctor".
// It needs a majority of the members, and is safe to repeat.
func (a *Admin) ReportBackup(ctx context.Context, report BackupReport) (BackupRecorded, error) {
	return decoded[BackupRecorded](a.send(ctx, "/v1/backups", report))
}
