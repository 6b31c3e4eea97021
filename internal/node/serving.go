package node

// Serving reports whether the node has started, as a member of a cluster, and is not stopping.
// It may still lack a quorum: see Unready.
func (n *Node) Serving() bool { return n.serving.Load() }
