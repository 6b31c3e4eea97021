package document

import "fmt"

// Moved says that a node runs at an address that the catalog does not have yet.
//
// Nodes that have all moved look for each other at their old addresses. To each of them the majority
// seems lost, and a recovery would be accepted although all members are running.
type Moved struct{ From, To string }

// Advice says what to try if the node reaches no majority.
func (m *Moved) Advice() string {
	return fmt.Sprintf("this node has moved from %s to %s, and looks for the other members at the addresses that it last knew. "+
		"If they have moved too, they are not lost: restart this node with --join and the new address of another member", m.From, m.To)
}
