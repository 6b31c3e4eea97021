// Package usage counts what each user writes, reads and queries through this node, and enforces the user's
// write rate limit (ADR 76).
//
//	Admit (reserve an estimate, wait or refuse) ──▶ Charge (the real rows), … ──▶ Close (refund the rest)
//
// Invariants:
//   - Admission depends on the user's debt, and never on the size of the request. So a request of any
//     size gets through, and later requests wait until it is paid for.
//   - A request that Admit refuses has written nothing, and costs nothing.
//   - A request waits only while its Permits are suspended.
//   - Only a change of the limit forgives a debt.
//
// There are no goroutines.
package usage
