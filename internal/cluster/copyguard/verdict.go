package copyguard

import (
	"cmp"
	"fmt"
)

// CopyError ends a node whose data directory is a copy.
type CopyError struct {
	// Older says that the cluster has seen a later state of the node. Otherwise the original runs.
	Older bool
	// Evidence says how that is known.
	Evidence string
	// permanent: no later word of a peer can overturn it.
	permanent bool
}

// Error says what was found, and the ways on.
func (e *CopyError) Error() string {
	const restore = `run "dunlin node restore --name NAME --data-dir DIR" on it, which makes it part of a separate cluster`
	const backup = `To get its tables without starting it, run "dunlin backup create DEST --from-data-dir DIR..."`
	if !e.Older {
		return fmt.Sprintf("this data directory is a copy of a node that is running: %s. Its data is untouched. "+
			"To move the node, stop the original and copy it again. %s. To run it beside the original, %s",
			e.Evidence, backup, restore)
	}
	return fmt.Sprintf("this data directory is an older copy of its node: %s. It could bring deleted rows back, and lacks writes "+
		"that the node has acknowledged. Its data is untouched: keep it. If the other replicas are intact, run "+
		`"dunlin node replace" for this node and start a new node with an empty directory. `+
		"%s. To restore the whole cluster from copies (then do so for each), %s", e.Evidence, backup, restore)
}

// evidence is the result of one round of inquiries. The lists hold descriptions for people.
type evidence struct {
	peers    int // members other than this node
	accepted int // peers that have no objection

	original string   // this node has itself reached another process with its key
	running  []string // peers that say they have
	behind   []string // signed steps that prove this directory to be behind
	forked   []string // signed steps that are not in its history
	claims   []string // objections without a signature: the fence, or a boot number

	synced []heardBy // of the peers that have no objection

	// undecided: the original may be running, but has not responded yet.
	undecided bool
}

// unconfirmedVerdict judges a node that has not been connected to a peer since it started. It
// has acknowledged nothing as part of a quorum, so one proof is enough.
func (e evidence) unconfirmedVerdict() *CopyError {
	proof := cmp.Or(first(e.behind), first(e.forked))
	switch {
	case e.original != "":
		return &CopyError{Evidence: e.original}
	case len(e.running) > e.accepted, len(e.running) > 0 && proof != "":
		return &CopyError{Evidence: e.running[0]}
	case proof != "":
		return &CopyError{Older: true, Evidence: proof, permanent: true}
	case len(e.claims) > e.accepted:
		return &CopyError{Older: true, Evidence: e.claims[0], permanent: len(e.claims) > 1}
	}
	return nil
}

// confirmedVerdict judges a node that peers have worked with. It may be the original, of which
// a minority has admitted a copy, so it gives way only to most of its peers.
func (e evidence) confirmedVerdict() *CopyError {
	refusals := len(e.running) + len(e.forked) + len(e.claims)
	switch {
	case len(e.behind) > 0:
		return e.unconfirmedVerdict()
	case 2*refusals <= e.peers:
		return nil
	case refusals == 1 && len(e.forked) == 0:
		return nil // the unsigned word of the only peer
	}
	return e.unconfirmedVerdict()
}

func first(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return list[0]
}
