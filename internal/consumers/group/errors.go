package group

import "fmt"

// Kind classifies an Error.
type Kind uint8

// The kinds of errors.
const (
	Invalid     Kind = iota // the request is wrong in itself
	Conflict                // the request does not fit the stored state
	NotFound                // there is no such group
	Denied                  // the user is not one of the group's
	Unavailable             // a retry may succeed
)

// Error is a refused request.
type Error struct {
	Kind   Kind
	Field  string // of the request; may be empty
	Detail string
}

func (e *Error) Error() string { return e.Detail }

// Errorf makes an Error that is about no single field.
func Errorf(kind Kind, format string, args ...any) error {
	return &Error{Kind: kind, Detail: fmt.Sprintf(format, args...)}
}

func invalid(field, format string, args ...any) error {
	return &Error{Kind: Invalid, Field: field, Detail: field + " " + fmt.Sprintf(format, args...)}
}
