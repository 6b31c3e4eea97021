package events

import (
	"context"
	"errors"
	"io"
	"os"
	"time"
)

const (
	// lastLinesTimeout is how long a pipe is read after a signal. Its writer often gets the signal too, and says why it ends.
	lastLinesTimeout = time.Second
	// loadFlushTimeout is how long the lines of a pipe are sent after a signal.
	loadFlushTimeout = 5 * time.Second
)

var errInterrupted = errors.New("a signal has stopped the command")

// loadInput is the input of a load, and says how the load ends.
type loadInput struct {
	io.Reader
	ctx    context.Context // of the load
	isFile bool            // what is not stored can be read again
}

// newLoadInput lets a load outlast ctx if its input exists only once, as that of a pipe does: the
// lines that wait in the pipe and in the decoders' buffers would otherwise be lost.
func newLoadInput(ctx context.Context, in io.Reader) (input loadInput, release func()) {
	if file, ok := in.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			return loadInput{Reader: in, ctx: ctx, isFile: true}, func() {}
		}
	}
	reading, stopReading := context.WithCancel(context.WithoutCancel(ctx))
	sending, stopSending := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(lastLinesTimeout, stopReading)
		// A plain cancellation would give the load another period.
		time.AfterFunc(loadFlushTimeout, func() { stopSending(context.DeadlineExceeded) })
	})
	return loadInput{Reader: &stoppableReader{in: in, signaled: ctx, reading: reading}, ctx: sending}, func() {
		stop()
		stopReading()
		stopSending(nil)
	}
}

// stoppableReader fails with errInterrupted when reading ends. So it does at an end of input that
// follows a signal, since the signal may have cut the writer's last line.
type stoppableReader struct {
	in                io.Reader
	signaled, reading context.Context
	buffer            []byte // an abandoned read outlives the caller's buffer
}

// Read cannot interrupt a read of standard input, so its goroutine may last until the process exits.
func (r *stoppableReader) Read(p []byte) (int, error) {
	if r.reading.Err() != nil {
		return 0, errInterrupted
	}
	if len(r.buffer) < len(p) {
		r.buffer = make([]byte, len(p))
	}
	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = r.in.Read(r.buffer[:len(p)])
		done <- err
	}()
	select {
	case <-r.reading.Done():
		return 0, errInterrupted
	case err := <-done:
		if errors.Is(err, io.EOF) && r.signaled.Err() != nil {
			err = errInterrupted
		}
		return copy(p, r.buffer[:n]), err
	}
}
