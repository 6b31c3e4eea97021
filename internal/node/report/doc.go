// Package report describes this node to other members, and collects their descriptions for
// "dunlin doctor", "dunlin advise" and the console. The packages in internal/diagnose judge them.
//
// A Reporter changes nothing in the node: it only reads the parts in its Env. A member that is
// known to be unreachable is not waited for.
//
// The package has no long-lived goroutines. SampleHistory and CheckConvergence are jobs.
package report
