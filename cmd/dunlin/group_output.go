package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

var errOutputBlocked = errors.New("standard output has not accepted the batch in time")

// batchOutput writes a worker's batches to standard output.
type batchOutput struct {
	pending  chan error // the result of the write in progress; nil: there is none
	appended bool       // a batch was written to a regular file
}

// write returns errOutputBlocked when ctx ends. A write to standard output cannot be interrupted, so
// its goroutine stays until the process exits, or until the next call has waited for it.
func (o *batchOutput) write(ctx context.Context, out io.Writer, lines []byte) error {
	if o.pending != nil {
		if err := o.await(ctx); err != nil {
			return err
		}
	}
	result := make(chan error, 1)
	o.pending = result
	go func() { result <- o.writeDurably(out, lines) }()
	return o.await(ctx)
}

func (o *batchOutput) await(ctx context.Context) error {
	select {
	case err := <-o.pending:
		o.pending = nil
		return err
	case <-ctx.Done():
		return errOutputBlocked
	}
}

// writeDurably makes one write, so that workers can append to the same file.
func (o *batchOutput) writeDurably(out io.Writer, lines []byte) error {
	if file, ok := out.(*os.File); ok {
		info, err := file.Stat()
		if err != nil {
			return err
		}
		if info.Mode().IsRegular() {
			return o.appendToFile(file, info.Size(), lines)
		}
	}
	_, err := out.Write(lines)
	return err
}

func (o *batchOutput) appendToFile(file *os.File, size int64, lines []byte) error {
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
func (o *batchOutput) needsNewline(file *os.File, size int64) bool {
	readable, err := os.Open(fmt.Sprint("/proc/self/fd/", file.Fd()))
	if err != nil {
		return !o.appended
	}
	defer readable.Close()
	var last [1]byte
	_, err = readable.ReadAt(last[:], size-1)
	return err != nil || last[0] != '\n'
}
