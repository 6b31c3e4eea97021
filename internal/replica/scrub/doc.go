// Package scrub is the background scrubber. It rereads all of a node's rows in key order, to find
// corruption before a client does. Its position survives restarts, and it is throttled to one
// pass per Config.Pass. Unreadable data is reported with its range, and the pass continues after
// that Merkle leaf. Blocks in the block cache are not read from disk; a later pass covers them.
package scrub
