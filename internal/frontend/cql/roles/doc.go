// Package roles executes CQL's role and permission statements, such as CREATE ROLE and GRANT, on
// the users in the catalog.
//
// Invariants:
//   - Only superusers change roles; everybody else can change its own password. Who has not
//     logged in can do nothing here, also in an open cluster.
//   - The caller's right is checked by the very version of the catalog that is changed.
//   - Every change is put to the vote, also one that seems to change nothing: this node may be behind.
//   - Every change and refusal is audited. No password or hash is in a line or an error.
package roles
