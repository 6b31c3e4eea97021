// Package cursor is a consumer's position in the change feed: the watermark that advances as it
// reads, and the text that a client keeps in order to resume.
//
// Nearly always that is one time, and the text is this time. It has more after a ~ while
// some ranges stand still, in the middle of a long slice, and for a reader of a part.
//
// The package is pure.
package cursor
