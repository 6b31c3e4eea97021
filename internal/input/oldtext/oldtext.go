// Package oldtext recognizes the refusals of releases up to 0.5, which have no reason codes, by their
// words. No other Go package reads the wording of Dunlin's own messages.
//
// A released text cannot change, so these matches cannot go stale. Never add a match for a message of
// the current release: give that refusal a code, such as a wire.Reason or client.Problem.Reason.
//
// Nodes and commands of 0.5 look for the words of the first five functions in the refusals of later
// releases too. The tests of the packages that write those refusals therefore check that they still match.
package oldtext

import "strings"

// DiskFull recognizes the detail of a verdict that lacks wire.ReasonDiskFull.
func DiskFull(detail string) bool { return strings.Contains(detail, "storage: the disk is full") }

// DiskHangs recognizes the detail of a verdict that lacks wire.ReasonDiskHangs.
func DiskHangs(detail string) bool { return strings.Contains(detail, "the disk hangs") }

// OlderDirectory recognizes a refused connection that lacks copyguard.KindOlderDirectory.
func OlderDirectory(text string) bool { return strings.Contains(text, "older copy of its directory") }

// MergeUnfinished recognizes a problem that lacks client.ReasonMergeUnfinished.
func MergeUnfinished(detail string) bool { return strings.Contains(detail, "dunlin table forget") }

// Stopping recognizes the end of a connection that lacks the argument of a node that stops.
func Stopping(text string) bool { return text == "the node is stopping" }

// LacksConditions recognizes how release 0.2 refuses a conditional write.
func LacksConditions(detail string) bool {
	return strings.HasPrefix(detail, "conditional is no parameter")
}

// LacksListingLevel recognizes how release 0.2 refuses to list streams at a consistency level.
func LacksListingLevel(detail string) bool { return strings.HasPrefix(detail, "r is no parameter") }

// LacksGroups recognizes the 404 of a release without consumer groups.
func LacksGroups(detail string) bool { return strings.HasPrefix(detail, `no such path: "/v1/groups`) }

// LacksGroupChanges recognizes the 405 of a release that cannot change a consumer group.
func LacksGroupChanges(detail string) bool { return strings.HasPrefix(detail, `"PATCH"`) }

// LacksWriteRate recognizes the 400 of a release without write rate limits.
func LacksWriteRate(detail string) bool {
	return strings.HasPrefix(detail, `there is no field "write_rate"`)
}

// LacksLetterStreams recognizes the 400 of a release in which a consumer group records no dead-letter streams.
func LacksLetterStreams(detail string) bool {
	return strings.Contains(detail, `unknown field "dead_letter_streams"`)
}

// LacksFollowedQueries recognizes how a release before 0.5 refuses the parameters of a query in a tail.
func LacksFollowedQueries(detail string) bool { return strings.Contains(detail, "is not a parameter") }
