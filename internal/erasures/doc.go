// Package erasures finishes erasures after their deletes, without a client (ADR 102).
//
// Each member keeps a Record of every erasure in its meta store. Records only ever advance, so members
// merge them in any order. Of the members that respond, the first one of the ring takes these steps:
//
//  1. It takes the events from the workers of consumer groups, which could still write dead letters.
//  2. It deletes the dead letters and refused records of the events.
//  3. It asks all members for the proof of the package survey, which makes them rewrite their files.
//
// Every step can be repeated, and two members may take the steps at once. So only their result is stored.
//
// A record has no query. The steps that need one run within the client's requests: see Finisher.SubmitQuery.
//
// Finisher has no goroutine of its own: Step is a job.
package erasures
