// Package document defines the catalog's contents (members, ring, schema and users) and the valid
// transitions from one version to the next.
//
// A Document says who is a member, who holds what, and which tables there are.
// Changes are functions from one document to the next; CheckSuccessor says whether a
// document may follow another, and acceptors ask it before they accept one, so that no
// proposer can skip a step of a change or forget who was removed.
//
// A document is encoded as a root and parts: the layout, each table, and groups of tables,
// named by their hashes. Fields that a later version has written and this one may ignore are
// kept when this version changes a document.
//
// Everything here is pure: no I/O, no clock, no goroutine.
package document
