package wire

import (
	"errors"
	"fmt"
)

// ControlKindMax bounds the kind of a control call and of its error.
const ControlKindMax = 64

const (
	outcomeDone   = 0
	outcomeFailed = 1
)

// ControlError is an error of a peer's control handler: Kind is for code, Text
// for people.
type ControlError struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

// Error returns the kind and the text.
func (e *ControlError) Error() string { return e.Kind + ": " + e.Text }

// Refuse is the ControlError of a handler that refuses a call.
func Refuse(kind, format string, args ...any) error {
	return &ControlError{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// KindWrongPort is the kind of error of a call to a port that is not for nodes, such as a node's
// HTTP port. It is never sent.
const KindWrongPort = "wrong port"

// RefusalKind is the kind of the ControlError in an error; empty if there is none.
func RefusalKind(err error) string {
	if refused, ok := errors.AsType[*ControlError](err); ok {
		return refused.Kind
	}
	return ""
}

// Call is a rare request, such as of the catalog: for whom it is says its kind.
type Call struct {
	Kind string
	Body []byte
}

// CallSize is the length of a call's payload.
func CallSize(c *Call) int { return BytesSize([]byte(c.Kind)) + len(c.Body) }

// AppendCall appends kind | body to the end.
func AppendCall(dst []byte, c *Call) []byte {
	return append(AppendBytes(dst, []byte(c.Kind)), c.Body...)
}

// DecodeCall is the inverse of AppendCall; the body aliases b.
func DecodeCall(b []byte, c *Call) error {
	d := Decoder{B: b}
	c.Kind = string(d.Bytes())
	d.Require(c.Kind != "" && len(c.Kind) <= ControlKindMax)
	c.Body = d.Rest()
	return d.end()
}

// AppendCallAnswer appends outcome u8 | body to the end; or kind | text to the end, of a
// failure that is not nil.
func AppendCallAnswer(dst, body []byte, failure *ControlError) []byte {
	if failure == nil {
		return append(append(dst, outcomeDone), body...)
	}
	kind := failure.Kind[:min(len(failure.Kind), ControlKindMax)]
	dst = AppendBytes(append(dst, outcomeFailed), []byte(kind))
	return append(dst, failure.Text[:min(len(failure.Text), DetailMax)]...)
}

// DecodeCallAnswer is the inverse of AppendCallAnswer; the body aliases b.
func DecodeCallAnswer(b []byte) (body []byte, failure *ControlError, err error) {
	d := Decoder{B: b}
	switch d.Uint8() {
	case outcomeDone:
	case outcomeFailed:
		failure = &ControlError{Kind: string(d.Bytes()), Text: string(d.Rest())}
		d.Require(len(failure.Kind) <= ControlKindMax && len(failure.Text) <= DetailMax)
	default:
		d.Bad = true
	}
	return d.Rest(), failure, d.end()
}
