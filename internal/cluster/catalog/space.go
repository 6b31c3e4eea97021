package catalog

import "fmt"

// A node whose disk has no space at all neither proposes nor adopts a version. Adopting one may take
// over ranges, drop tables or cut windows, and each of those writes to logs. The check precedes storing
// the version, so that its repeated attempts write nothing either.

func (l *localCopy) checkSpace() error {
	if l.space == nil {
		return nil
	}
	if err := l.space(); err != nil {
		return fmt.Errorf("catalog: this node takes no change of the catalog now: %w", err)
	}
	return nil
}

// checkDisk is checkSpace, and also refuses while the disk hangs: the other voters would
// decide the change, but its caller would time out.
func (pr *Proposer) checkDisk() error {
	if pr.stalled == nil {
		return pr.local.checkSpace()
	}
	if err := pr.stalled(); err != nil {
		return fmt.Errorf("catalog: this node takes no change of the catalog now: %w", err)
	}
	return pr.local.checkSpace()
}

// HeldBack reports whether this node serves by an outdated version, because it has had no space for the next.
func (c *Catalog) HeldBack() bool { return c.local.heldBack.Load() }
