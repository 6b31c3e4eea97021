package client

import (
	"context"
	"time"
)

// TablePlan is what a change of a table's settings would delete.
type TablePlan struct {
	Table string `json:"table"`
	// Deletes is nil unless the change shortens the retention, or sets one where there was none.
	Deletes *RetentionLoss `json:"deletes,omitempty"`
	// SizeLimit is nil unless the change sets a period or a size limit, and leaves a size limit in force.
	SizeLimit *SizeLimitPlan `json:"size_limit,omitempty"`
}

// RetentionLoss is what a shorter retention deletes. Sizes are estimates, of all replicas together.
type RetentionLoss struct {
	PreviousSeconds  int64 `json:"previous_retention_seconds"` // 0: unlimited
	RetentionSeconds int64 `json:"retention_seconds"`
	// Before is the start of the first window that stays: all rows before it are deleted.
	Before  time.Time    `json:"before"`
	Windows []LostWindow `json:"windows"` // those that hold rows, the oldest first
	Bytes   uint64       `json:"bytes"`
	// MembersMissing have not reported their windows, so more may be deleted than is listed.
	MembersMissing int `json:"members_missing"`
	GroupsAtRisk
}

// LostWindow is a window that a retention deletes.
type LostWindow struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"` // exclusive
	Bytes uint64    `json:"bytes"`
}

// PlanTable returns what SetTable would delete, and changes nothing. A node of release 0.2
// responds with a Problem of status 404 that names no field.
func (a *Admin) PlanTable(ctx context.Context, table string, change TableSettings) (TablePlan, error) {
	return decoded[TablePlan](a.send(ctx, tablePath(table)+"/plan", change))
}
