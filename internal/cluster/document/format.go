package document

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// The formats of documents before feature level 1.
const (
	formatOpen  = 4 // the oldest one that this release reads
	formatUsers = 5 // feature level 0
)

// FormatOf is the format of documents at a feature level. Each level is a format of its own, so
// that a release which does not support the level cannot read the catalog, and cannot come back.
func FormatOf(level schema.FeatureLevel) int { return formatUsers + int(level) }

// LevelOf is the highest feature level of a node that reads formats up to the given one.
func LevelOf(format int) schema.FeatureLevel {
	return schema.FeatureLevel(max(format-formatUsers, 0))
}

// NewestFormat is the newest format that this version reads.
func NewestFormat() int { return FormatOf(schema.NewestFeatureLevel()) }

// FeatureLevel is the cluster's feature level.
func (d *Document) FeatureLevel() schema.FeatureLevel { return LevelOf(d.Format) }

// OlderClusterError says that a cluster is below schema.OldestFeatureLevel.
type OlderClusterError struct{ Level schema.FeatureLevel }

// Error gives both remedies.
func (e *OlderClusterError) Error() string {
	return fmt.Sprintf("the cluster has feature level %d, and this release serves nothing below level %d: "+
		"stop all nodes and start this release on each, or start the earlier release on this node again (see docs/upgrade.md)",
		e.Level, schema.OldestFeatureLevel)
}

// CheckLevel returns an *OlderClusterError if this release cannot serve by the document, which may be nil.
func (d *Document) CheckLevel() error {
	if d == nil || d.FeatureLevel() >= schema.OldestFeatureLevel {
		return nil
	}
	return &OlderClusterError{Level: d.FeatureLevel()}
}

// MustSupport reports whether the feature level waits for a member. One that a recovery has given up
// can never run again.
func MustSupport(m ring.Member) bool { return m.State != ring.Dead || m.Voter }

// RaiseFeatureLevel returns the document at a higher level. Every member must be among the
// supporters: one may have joined since they were asked.
func (d Document) RaiseFeatureLevel(level schema.FeatureLevel, supporters []ring.NodeID) (Document, error) {
	if d.FeatureLevel() >= level {
		return d, ErrUnchanged
	}
	for _, m := range d.Layout.Members {
		if MustSupport(m) && !slices.Contains(supporters, m.ID) {
			return d, Conflictf("node %s has not reported that it supports feature level %d", m.ID, level)
		}
	}
	d.Format = FormatOf(level)
	return d, nil
}

// CheckReader refuses a node that cannot read the document, by the newest format that it reads.
// Versions that do not say (0) read the one with users.
func (d *Document) CheckReader(node ring.NodeID, format int) error {
	if format = max(format, formatUsers); format >= d.Format {
		return nil
	}
	return &RefusedError{Node: node.String(), Reason: "version", Detail: fmt.Sprintf(
		"it runs an older release of Dunlin than the cluster (it reads catalog formats up to %d, the cluster has %d): upgrade it", format, d.Format)}
}
