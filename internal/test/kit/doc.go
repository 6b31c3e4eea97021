// Package kit provides test fixtures: a small cluster's members, catalog and views, tables with
// keys and rows, and an in-memory store. A test first describes the cluster, then what happens to
// it:
//
//	three := kit.Cluster(t, kit.Members(3), 2, kit.Rows) // two replicas of everything, and a table
//	joining := three.Announce(ring.Plan{Kind: "join", Join: []ring.Member{kit.Member(4)}}).Advance()
//	gone := three.Drop(kit.Rows)
//	serve(kit.Engine(t), joining.View())
//
// Nodes are counted from 1: node 4 has the id kit.Node(4) and the address 10.0.0.4.
//
// Only tests import it. It imports nothing above the stores, so that nearly all packages can
// use it. What a single package's tests need stays with them.
package kit
