// Package dev runs a development cluster on one machine. Its nodes are child processes, n1, n2,
// …, whose addresses (or ports) follow from their numbers, so other processes can find them
// without configuration.
//
// Run starts a cluster and stays with it. Add starts one more node of a cluster that
// another process runs, as a child of its own; Remove takes a node out of it, whoever
// its parent is. A node that has left moves out of the way: its directory becomes
// nK.left, so that the next start does not take it for a member.
//
// A fleet owns one goroutine for each child, which ends when the child does.
package dev
