package document

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/ring"
)

// The formats of documents. What older versions may ignore does not change the format, and they
// keep it; what they must not ignore raises the format of the documents that say it.
const (
	formatOpen  = 4 // the oldest one
	formatUsers = 5 // users, and protection
	formatCQL   = 6 // says that all members know what CQL defines, writes and asks

	// Format is the newest one that this version reads.
	Format = formatCQL
)

// OldestFormat is the oldest format that says all of the document. That one is written.
func (d *Document) OldestFormat() int {
	switch {
	case d.Upgraded():
		return formatCQL
	case d.Protected() || len(d.Users) > 0:
		return formatUsers
	}
	return formatOpen
}

// Upgraded reports whether all members run a version that has CQL. That stays so: older
// versions cannot read the document.
func (d *Document) Upgraded() bool { return d.Format >= formatCQL }

// Upgrade is the document that says so, if all its members are among those that read it.
func (d Document) Upgrade(readers []ring.NodeID) (Document, error) {
	if d.Upgraded() {
		return d, ErrUnchanged
	}
	for _, m := range d.Layout.Members {
		if !slices.Contains(readers, m.ID) {
			return d, Conflictf("node %s has not said that it runs this version", m.ID)
		}
	}
	d.Format = formatCQL
	return d, nil
}

// CheckReader refuses a node that cannot read the document, by the newest format that it reads.
// Versions that do not say (0) read the one with users.
func (d *Document) CheckReader(node ring.NodeID, format int) error {
	if format = max(format, formatUsers); format >= d.Format {
		return nil
	}
	return &RefusedError{Node: node.String(), Reason: "version", Detail: fmt.Sprintf(
		"its version of dunlin is older than the cluster's (it reads catalog formats up to %d, the cluster has %d): start a newer version", format, d.Format)}
}
