// Package cursor is a consumer's position in the change feed: the watermark that advances as it
// reads, and the text that a client keeps in order to resume.
//
// The text begins with the time up to which all has come. After a ~ it has the cursor's history, by
// which it goes back when events return, and the positions of ranges that stand still or are in the
// middle of a long slice.
//
// The package is pure.
package cursor
