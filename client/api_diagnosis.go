package client

import "time"

// HeavyStream is about what a stream takes: what is stored of it, or written a second.
type HeavyStream struct {
	Name   string  `json:"stream"`
	Events float64 `json:"events"`
	Bytes  float64 `json:"bytes"`
}

// The severities of findings.
const (
	SeverityCritical = "critical" // requests fail, or data is lost
	SeverityWarning  = "warning"  // it needs an operator
	SeverityNote     = "note"     // worth knowing; the cluster still counts as healthy
)

// Diagnosis is what is wrong with a cluster.
type Diagnosis struct {
	Healthy  bool      `json:"healthy"` // there are no findings, or only notes
	Members  int       `json:"members"`
	Findings []Finding `json:"findings"` // worst first
}

// Finding is one thing that is wrong. Check and Severity are for programs; the texts may change.
type Finding struct {
	Check    string   `json:"check"` // such as node-down
	Severity string   `json:"severity"`
	Nodes    []string `json:"nodes,omitempty"`    // the ids of the members concerned
	Keyspace string   `json:"keyspace,omitempty"` // that lacks replicas in a datacenter
	Summary  string   `json:"summary"`
	Detail   string   `json:"detail,omitempty"`
	Fixes    []Fix    `json:"fixes,omitempty"`
}

// Fix is a shell command that helps with a finding.
type Fix struct {
	Description string `json:"description"`
	Command     string `json:"command"`
	Host        string `json:"host,omitempty"` // the machine to run it on; empty: the caller's
}

// DiagnoseOptions change the limits of a diagnosis.
type DiagnoseOptions struct {
	// BackupMaxAge is how old the last backup may be, or 0 for any age and none. If it is nil, the
	// limit is 26 hours, and a new or local cluster needs no backup.
	BackupMaxAge *time.Duration
}

// SelfNode names, in a StopRequest, the node that is asked.
const SelfNode = "self"

// StopRequest asks whether some nodes can be stopped together.
type StopRequest struct {
	Nodes []string // each the start of an id, an address, or SelfNode
	// IgnoreKeyspaces may lose their quorums, such as those with one replica.
	IgnoreKeyspaces []string
}

// StopVerdict is the response to a StopRequest.
type StopVerdict struct {
	Safe    bool     `json:"safe"`
	Nodes   []string `json:"nodes"`   // their ids
	Reasons []string `json:"reasons"` // why it is not safe
	// Permanent says that waiting does not help: it is not safe even with all other members up.
	Permanent bool `json:"permanent"`
}
