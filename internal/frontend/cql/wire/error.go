package wire

import (
	"fmt"
)

// Code is the class of an Error. Drivers decide by it whether to try again, and where.
type Code int32

// The codes of the protocol that a node sends.
const (
	CodeServer          Code = 0x0000
	CodeProtocol        Code = 0x000A
	CodeBadCredentials  Code = 0x0100
	CodeUnavailable     Code = 0x1000
	CodeOverloaded      Code = 0x1001
	CodeBootstrapping   Code = 0x1002
	CodeWriteTimeout    Code = 0x1100
	CodeReadTimeout     Code = 0x1200
	CodeFunctionFailure Code = 0x1400
	CodeWriteFailure    Code = 0x1500
	CodeSyntax          Code = 0x2000
	CodeUnauthorized    Code = 0x2100
	CodeInvalid         Code = 0x2200
	CodeConfig          Code = 0x2300
	CodeAlreadyExists   Code = 0x2400
	CodeUnprepared      Code = 0x2500
)

var codeNames = map[Code]string{
	CodeServer: "server", CodeProtocol: "protocol", CodeBadCredentials: "bad_credentials",
	CodeUnavailable: "unavailable", CodeOverloaded: "overloaded", CodeBootstrapping: "bootstrapping",
	CodeWriteTimeout: "write_timeout", CodeReadTimeout: "read_timeout", CodeFunctionFailure: "function_failure",
	CodeWriteFailure: "write_failure", CodeSyntax: "syntax", CodeUnauthorized: "unauthorized", CodeInvalid: "invalid", CodeConfig: "config",
	CodeAlreadyExists: "already_exists", CodeUnprepared: "unprepared",
}

// String is the code's name, fit for a label of a metric.
func (c Code) String() string {
	if name, ok := codeNames[c]; ok {
		return name
	}
	return fmt.Sprintf("%#04x", int32(c))
}

// WriteType says which kind of write has run out of time.
type WriteType string

// The kinds of writes. Drivers repeat only WriteBatchLog by themselves.
const (
	WriteSimple        WriteType = "SIMPLE"
	WriteBatch         WriteType = "BATCH"
	WriteUnloggedBatch WriteType = "UNLOGGED_BATCH"
	WriteBatchLog      WriteType = "BATCH_LOG"
	WriteCAS           WriteType = "CAS" // a conditional write whose outcome is unknown
	WriteCounter       WriteType = "COUNTER"
)

// Error is an error as a client is told it. Its code says which of the other fields are sent.
type Error struct {
	Code    Code
	Message string

	// Of CodeUnavailable, timeouts and CodeWriteFailure.
	Consistency Consistency
	Required    int
	Alive       int       // CodeUnavailable
	Received    int       // timeouts and failures
	WriteType   WriteType // of writes
	DataPresent bool      // of reads

	Keyspace  string   // CodeAlreadyExists, CodeFunctionFailure
	Table     string   // CodeAlreadyExists; empty if it is the keyspace that exists
	Function  string   // CodeFunctionFailure
	Arguments []string // CodeFunctionFailure: their types
	ID        []byte   // CodeUnprepared
}

func (e *Error) Error() string { return e.Message }

// in is the error that stands for e in a version of the protocol. Version 3 has no codes for failures.
func (e *Error) in(version int) *Error {
	switch {
	case version == V3 && e.Code == CodeWriteFailure:
		timeout := *e
		timeout.Code = CodeWriteTimeout
		return &timeout
	case version == V3 && e.Code == CodeFunctionFailure:
		return Errorf(CodeInvalid, "ERROR FUNCTION_FAILURE: %s", e.Message)
	}
	return e
}

// ErrNoKeyspace refuses a name without a keyspace, on a connection that has none.
var ErrNoKeyspace = Invalidf("No keyspace has been specified. USE a keyspace, or explicitly specify keyspace.tablename")

// Errorf makes an Error with a code and a message.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Syntaxf refuses text that is not CQL.
func Syntaxf(format string, args ...any) error { return Errorf(CodeSyntax, format, args...) }

// Invalidf refuses a statement that is CQL, but cannot be run.
func Invalidf(format string, args ...any) error { return Errorf(CodeInvalid, format, args...) }

// Configf refuses the options of a definition.
func Configf(format string, args ...any) error { return Errorf(CodeConfig, format, args...) }

// Unauthorizedf refuses a caller who lacks a right.
func Unauthorizedf(format string, args ...any) error {
	return Errorf(CodeUnauthorized, format, args...)
}

// Protocolf refuses a message that breaks the protocol.
func Protocolf(format string, args ...any) error { return Errorf(CodeProtocol, format, args...) }
