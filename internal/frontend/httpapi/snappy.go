package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// snappyMax bounds a body that is one block of snappy: it has to be there whole, and once
// more unpacked. Vector's largest have 10 MB.
const snappyMax = 16 << 20

// snappyMagic is what a stream of frames begins with; else a body is one block.
const snappyMagic = "\xff\x06\x00\x00sNaPpY"

// snappyRatio is the most that a byte of snappy can unfold to: 3 bytes say 64.
const snappyRatio = 22

// openSnappy reads either form, since senders call both by the same name.
func (rr *requestReader) openSnappy(ctx context.Context, w *answer, body io.Reader) (io.Reader, error) {
	in := bufio.NewReader(body)
	if head, _ := in.Peek(len(snappyMagic)); string(head) == snappyMagic {
		return s2.NewReader(in, s2.ReaderMaxBlockSize(64<<10)), nil
	}
	hold := rr.holder(ctx, w)
	packed, err := bounds.ReadAll(in, snappyMax, hold)
	if errors.Is(err, bounds.ErrLong) {
		return nil, errSnappy
	}
	if err != nil {
		return nil, err
	}
	size, err := s2.DecodedLen(packed)
	switch {
	case err != nil:
		return nil, err
	case size > snappyMax:
		return nil, errSnappy
	case size > snappyRatio*len(packed):
		return nil, s2.ErrCorrupt
	}
	if err := hold(size); err != nil {
		return nil, err
	}
	plain, err := s2.Decode(make([]byte, size), packed)
	return bytes.NewReader(plain), err
}

var errSnappy = &problem.MediaTypeError{Header: "Content-Encoding", Value: "snappy", Want: "gzip or zstd for bodies over 16 MiB, or send smaller bodies"}
