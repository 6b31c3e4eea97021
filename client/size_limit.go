package client

import "time"

// SizeLimit lets a table's oldest time windows go early when disks fill.
type SizeLimit struct {
	MaxDiskPercent      int   `json:"max_disk_percent"`
	MinRetentionSeconds int64 `json:"min_retention_seconds"`
	// Suspended: since a recovery, undrop, merge or restore the limit drops nothing, until it is set again.
	Suspended bool `json:"suspended,omitempty"`
	// KeptSeconds is how far back the table is complete. It is 0 unless the limit has shortened the retention period.
	KeptSeconds int64 `json:"kept_seconds,omitempty"`
	// Obstacle says why no more windows are dropped although a disk is over the limit. In a status, that is the node's own disk.
	Obstacle string `json:"obstacle,omitempty"`
	// Stopped says that the last drop freed too little space, as on a volume with snapshots. In a status, that is
	// the node's own disk, and in a plan any member's. The stop ends when the space returns, or the limit is set again.
	Stopped bool `json:"stopped,omitempty"`
}

// SizeLimitPlan is what a size limit would delete with the disks as they are now. Sizes are estimates.
type SizeLimitPlan struct {
	SizeLimit
	// WindowSeconds is the width of the table's windows. So much more than the minimum period may have to stay.
	WindowSeconds int64         `json:"window_seconds"`
	Disks         []LimitedDisk `json:"disks"`
	// MembersMissing have not reported their disks, so more may be deleted than is listed.
	MembersMissing int `json:"members_missing"`
	// Before is the start of the first window that stays. It is absent if the limit deletes nothing now.
	Before  time.Time    `json:"before,omitzero"`
	Windows []LostWindow `json:"windows"` // the oldest first
	Bytes   uint64       `json:"bytes"`   // of those windows, on all replicas together
	// Pause says why those windows would not be deleted yet.
	Pause string `json:"pause,omitempty"`
	// OtherTables have size limits too, and lose windows at the same time.
	OtherTables []string `json:"other_tables,omitempty"`
	GroupsAtRisk
}

// LimitedDisk is a member's volume, as a size limit counts it.
type LimitedDisk struct {
	Node       string `json:"node"`
	TotalBytes uint64 `json:"total_bytes"`
	// UsedBytes leaves out the space that the node reuses or frees by itself.
	UsedBytes uint64 `json:"used_bytes"`
	// ReserveBytes must stay free, or the node refuses writes.
	ReserveBytes uint64 `json:"reserve_bytes"`
}
