// Package moves has what the commands for topology changes share: resolving node ids, rendering
// plans and progress, and watching a change until it finishes.
//
// Plans and progress are written by pure functions, so that tests hold them against
// golden strings; what is drawn anew on a terminal goes through one Show. A Cluster
// asks the admin port it was given, and those of other members when that one is
// gone, since a node that is decommissioned ends by itself.
package moves
