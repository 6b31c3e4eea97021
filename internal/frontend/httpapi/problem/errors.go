package problem

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// InputError is a request refused because of one of its parts.
type InputError struct {
	Field, Reason string
	Code          string // for client.Problem.Reason; may be empty
	Line, Column  int    // of an error in a query; may be 0
}

// BadInput makes an InputError: the field, and what is wrong with it.
func BadInput(field, reason string) *InputError { return &InputError{Field: field, Reason: reason} }

func (e *InputError) Error() string { return e.Field + " " + e.Reason }

func (e *InputError) problem(detail string) client.Problem {
	p := New("bad-input", http.StatusBadRequest, detail)
	p.Field, p.Reason = e.Field, e.Code
	p.Line, p.Column = e.Line, e.Column
	return p
}

// MediaTypeError is a header that names a type or coding that is not understood.
type MediaTypeError struct{ Header, Value, Want string }

func (e *MediaTypeError) Error() string {
	if e.Value == "" {
		return e.Header + " is missing: use " + e.Want
	}
	return e.Header + " is " + Quoted(e.Value) + ": use " + e.Want
}

// ConflictError is a request that does not fit what is stored now.
type ConflictError struct{ Field, Reason string }

func (e *ConflictError) Error() string { return e.Field + " " + e.Reason }

// ErrRetryAfterDelete ends the retry of a conditional append whose first attempt may have been stored and then deleted.
var ErrRetryAfterDelete = errors.New("the append may have been applied, and events of the stream have been deleted since its last event: " +
	"read the stream, and append again only if the events are still wanted")

// PreconditionError is a conditional write that was not applied.
type PreconditionError struct {
	Header  string // If-Match or If-None-Match
	Version string // the current one; empty if nothing is stored
	Detail  string
}

func (e *PreconditionError) Error() string { return e.Header + " does not hold: " + e.Detail }

// NotFoundError is about something that is not there.
type NotFoundError struct{ Detail string }

func (e *NotFoundError) Error() string { return e.Detail }

// NotImplementedError is about what a later version will do.
type NotImplementedError struct{ Detail string }

func (e *NotImplementedError) Error() string { return e.Detail }

// UnavailableError is about what needs replicas that have not responded.
type UnavailableError struct{ Detail string }

func (e *UnavailableError) Error() string { return e.Detail }

// NoRoomError is about a shipper's record that can be neither stored nor set aside now.
type NoRoomError struct{ Detail string }

func (e *NoRoomError) Error() string { return e.Detail }

// BadLinesError ends a bulk request that has nothing but lines that cannot be read.
type BadLinesError struct {
	Count int // in a row
	Last  error
}

func (e *BadLinesError) Error() string {
	return strconv.Itoa(e.Count) + " consecutive lines are invalid, so the rest was not read; the last error: " + Of(e.Last).Detail
}

// DamagedError ends a body that came whole and cannot be read to its end: it would be the
// same the next time.
type DamagedError struct{ Err error }

// Damaged makes a DamagedError of what is wrong with a body.
func Damaged(reason string) *DamagedError { return &DamagedError{BadInput("body", reason)} }

func (e *DamagedError) Error() string { return e.Err.Error() }

// Unwrap is what is wrong.
func (e *DamagedError) Unwrap() error { return e.Err }

// UnknownHostError is a request for a name that is none of this node's.
type UnknownHostError struct{ Host string }

func (e *UnknownHostError) Error() string {
	return "this node does not accept the host name " + Quoted(e.Host) + ": add the name to the http.hosts setting, or connect by IP address"
}

// ForbiddenError is a request that came from a wrong place.
type ForbiddenError struct {
	Header string // that says so
	Reason string
}

func (e *ForbiddenError) Error() string { return e.Header + " " + e.Reason }

// Printable shortens what came from outside for a message.
func Printable(s string) string {
	if len(s) > 100 {
		s = s[:100]
	}
	return strings.ToValidUTF8(s, "\uFFFD")
}

// Quoted is Printable in quotes.
func Quoted(s string) string { return strconv.Quote(Printable(s)) }
