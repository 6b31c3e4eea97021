package batchsink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

var errOutputBlocked = errors.New("standard output has not accepted the batch in time")

// Output is a standard output or standard error whose blocked write can be abandoned. Writes never mix.
type Output struct {
	to   io.Writer
	turn chan struct{} // full during a write; guards the fields below

	failed   error // after it, the output may end in half a line
	appended bool  // a batch was written to a regular file
}

// NewOutput returns an Output that writes to a writer.
func NewOutput(to io.Writer) *Output { return &Output{to: to, turn: make(chan struct{}, 1)} }

// closed reports whether the output is a pipe or a socket that has lost its reader.
func (o *Output) closed() bool {
	file, ok := o.to.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0 && hungUp(file)
}

// full reports whether a write would have to wait for the output's reader.
func (o *Output) full() bool {
	file, ok := o.to.(*os.File)
	return ok && wouldBlock(file)
}

// WriteBatch writes whole lines, and syncs a regular file. It fails when ctx ends, but may keep lines.
func (o *Output) WriteBatch(ctx context.Context, lines []byte) error {
	return o.inTurn(ctx, func() error { return o.writeDurably(lines) })
}

// EndLine ends the half line that a crash may have left in a regular file, where it would spoil the next event.
func EndLine(to io.Writer) error { return NewOutput(to).writeDurably(nil) }

// write keeps data, which the caller must not change.
func (o *Output) write(ctx context.Context, data []byte) error {
	return o.inTurn(ctx, func() error {
		_, err := o.to.Write(data)
		return err
	})
}

// inTurn returns errOutputBlocked when ctx ends. A write cannot be interrupted, so its goroutine
// then keeps the turn until the write has ended.
func (o *Output) inTurn(ctx context.Context, write func() error) error {
	if !o.takeTurn(ctx) {
		return errOutputBlocked
	}
	result := make(chan error, 1)
	go func() {
		defer func() { <-o.turn }()
		if o.failed == nil {
			o.failed = write()
		}
		result <- o.failed
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return errOutputBlocked
	}
}

func (o *Output) takeTurn(ctx context.Context) bool {
	select {
	case o.turn <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// writeDurably makes one write, so that workers can append to the same file.
func (o *Output) writeDurably(lines []byte) error {
	if file, ok := o.to.(*os.File); ok {
		info, err := file.Stat()
		if err != nil {
			return err
		}
		if info.Mode().IsRegular() {
			return o.appendToFile(file, info.Size(), lines)
		}
	}
	_, err := o.to.Write(lines)
	return err
}

func (o *Output) appendToFile(file *os.File, size int64, lines []byte) error {
	if size > 0 && o.needsNewline(file, size) {
		lines = append([]byte{'\n'}, lines...)
	}
	o.appended = true
	if _, err := file.Write(lines); err != nil {
		return err
	}
	return file.Sync()
}

// needsNewline reports whether a crash may have left half a line. A shell opens the file only for
// writing. Where it cannot be opened again, the first batch gets a newline in any case.
func (o *Output) needsNewline(file *os.File, size int64) bool {
	readable, err := os.Open(fmt.Sprint("/proc/self/fd/", file.Fd()))
	if err != nil {
		return !o.appended
	}
	defer readable.Close()
	var last [1]byte
	_, err = readable.ReadAt(last[:], size-1)
	return err != nil || last[0] != '\n'
}
