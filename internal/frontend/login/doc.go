// Package login authenticates and authorizes the requests of all frontends, and writes the audit
// log.
//
// Invariants:
//   - Every answer is by the present catalog, also for a Caller that has logged in long ago.
//     Nothing is cached for a time, and no other node is asked.
//   - Every refusal is counted and audited, here.
//   - No secret is logged, nor a name that is no user's: it may be a secret in the wrong field.
//   - Slow hashes take at most a quarter of the cores. Nobody is ever locked out.
//
// There are no goroutines.
package login
