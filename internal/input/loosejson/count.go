package loosejson

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// membersPerElement leaves room for the fields of the objects in an array.
const membersPerElement = 32

// TooManyError is a text with more items than its reader takes. Its message quotes nothing of the text.
type TooManyError struct {
	// Field is the member of the outermost object in which the count ran over. It is the sender's text,
	// and empty if there is no such member.
	Field string
	Limit int
	What  string // "array elements" or "object members"
}

func (e *TooManyError) Error() string {
	return fmt.Sprintf("has more than %d %s: send fewer in one request", e.Limit, e.What)
}

// CheckCounts returns a *TooManyError if all arrays of a text together have more than maxElements
// elements, or all its objects more than 32 times as many members.
//
// Call it before encoding/json decodes a request. There, the three bytes of "{}," become a struct of any
// size, so a limit on bytes is no limit on memory. The counts are totals, because arrays can be nested
// and a key can be repeated.
//
// It stops at the first item too many, and does not validate: that is left to the decoder.
func CheckCounts(text []byte, maxElements int) error {
	var (
		open              []byte // the brackets that are not closed yet
		field             []byte
		elements, members int
		itemFollows       bool
	)
	for i := 0; i < len(text); {
		c := text[i]
		next := i + 1
		if c == '"' {
			next = jsonwalk.SkipValue(text, i)
		}
		if itemFollows && c > ' ' && c != ']' && c != '}' {
			itemFollows = false
			if open[len(open)-1] == '[' {
				elements++
			} else {
				members++
			}
			if string(open) == "{" {
				field = text[i+1 : max(next-1, i+1)]
			}
		}
		switch {
		case elements > maxElements:
			return &TooManyError{Field: string(field), Limit: maxElements, What: "array elements"}
		case members > maxElements*membersPerElement:
			return &TooManyError{Field: string(field), Limit: maxElements * membersPerElement, What: "object members"}
		case c == '[', c == '{':
			open = append(open, c)
			itemFollows = true
		case c == ',':
			itemFollows = len(open) > 0
		case c == ']', c == '}':
			open = open[:max(len(open)-1, 0)]
			itemFollows = false
		}
		i = next
	}
	return nil
}
