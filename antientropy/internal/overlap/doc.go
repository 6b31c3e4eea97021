// Package overlap computes what two nodes both replicate under a catalog version, and so must
// compare: the token ranges of each placement, and their Merkle leaves. All functions are pure.
package overlap
