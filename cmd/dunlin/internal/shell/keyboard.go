package shell

import (
	"bufio"
	"context"
	"io"
	"sync/atomic"
)

const (
	ctrlC     = 3
	typeAhead = 64 << 10
)

// keyboard stands between a raw terminal and the line editor, which by itself would take Ctrl-C
// for the end, and would not see it while a statement runs.
type keyboard struct {
	keys    chan byte
	done    <-chan struct{}
	running atomic.Pointer[context.CancelFunc] // what Ctrl-C calls off
	dropped bool                               // the last key that was read is Ctrl-C
}

func newKeyboard(ctx context.Context, terminal io.Reader) *keyboard {
	k := &keyboard{keys: make(chan byte, typeAhead), done: ctx.Done()}
	go k.listen(bufio.NewReader(terminal))
	return k
}

func (k *keyboard) listen(terminal io.ByteReader) {
	defer close(k.keys)
	for {
		key, err := terminal.ReadByte()
		if err != nil {
			return
		}
		if cancel := k.running.Load(); key == ctrlC && cancel != nil {
			k.forget() // the rest of what was pasted is not wanted either
			(*cancel)()
		}
		select {
		case k.keys <- key:
		case <-k.done:
			return
		}
	}
}

func (k *keyboard) forget() {
	for {
		select {
		case <-k.keys:
		default:
			return
		}
	}
}

// during runs f until Ctrl-C.
func (k *keyboard) during(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	k.running.Store(&cancel)
	defer k.running.Store(nil)
	return f(ctx)
}

// Read gives one key.
func (k *keyboard) Read(p []byte) (int, error) {
	var key byte
	var ok bool
	select {
	case key, ok = <-k.keys:
	case <-k.done:
	}
	switch k.dropped = key == ctrlC; {
	case !ok:
		return 0, io.EOF
	case k.dropped:
		return copy(p, "\x05^C\r"), nil // Ctrl-E goes to the end of the line
	case key == '\t': // the editor would leave it out, and join two words
		key = ' '
	}
	return copy(p, []byte{key}), nil
}
