package client

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Replication says how many replicas a keyspace has, and where.
type Replication struct {
	Strategy string         `json:"strategy"`
	Factors  map[string]int `json:"factors"` // by datacenter; SimpleStrategy has one, under ""
}

// String is "SimpleStrategy 3", or the factors as "dunlin keyspace replication" takes them.
func (r Replication) String() string {
	if factor, anywhere := r.Factors[""]; anywhere {
		return fmt.Sprint(r.Strategy, " ", factor)
	}
	var parts []string
	for _, datacenter := range slices.Sorted(maps.Keys(r.Factors)) {
		parts = append(parts, fmt.Sprint(datacenter, "=", r.Factors[datacenter]))
	}
	return strings.Join(parts, ",")
}

// The states of a ReplicationChange.
const (
	ReplicationCopying = "copying" // the topology change in progress is a step of it
	ReplicationQueued  = "queued"  // it goes on by itself when its turn comes
	ReplicationBlocked = "blocked" // its next step was refused; it is tried again after each topology change
)

// ReplicationChange is a change of a keyspace's replication that is not complete.
type ReplicationChange struct {
	Keyspace string       `json:"keyspace"`
	State    string       `json:"state"`
	From     Replication  `json:"from"`             // as it is now, or was before the step that is copying
	To       Replication  `json:"to"`               // as it was asked for
	Step     *Replication `json:"step,omitempty"`   // what is copying, if further steps follow
	Detail   string       `json:"detail,omitempty"` // why it is blocked, or which node it waits for
}

// String describes the change in one line.
func (c ReplicationChange) String() string {
	line := fmt.Sprintf("keyspace %s, from %s to %s: %s", c.Keyspace, c.From, c.To, c.State)
	if c.Step != nil {
		line += fmt.Sprintf(" for the intermediate step %s", c.Step)
	}
	if c.Detail != "" {
		line += ": " + c.Detail
	}
	return line
}

// InLastStep reports whether the change is complete once the topology change in progress is.
func (c ReplicationChange) InLastStep() bool { return c.State == ReplicationCopying && c.Step == nil }
