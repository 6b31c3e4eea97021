package message

import (
	"bytes"
	"errors"
	"testing"
)

// Without a size, the request is that of release 0.5.
func TestPacksRequestMayNameASize(t *testing.T) {
	old := append(appendVersion([]byte{messageVersion}, PacksRequest{}.Change), 0, 7, 1, 'k')
	m := PacksRequest{Run: 7, From: []byte("k")}
	if got := m.Encode(); !bytes.Equal(got, old) {
		t.Errorf("encoded as %x, want %x", got, old)
	}
	for _, m.Bytes = range []int{0, 1, 2 << 20} {
		if got, err := DecodePacksRequest(m.Encode()); err != nil || got.Bytes != m.Bytes {
			t.Errorf("a size of %d is decoded as %d, %v", m.Bytes, got.Bytes, err)
		}
	}
	for _, rest := range []string{"\x00", "\x80", "\x01\x01", "\xff\xff\xff\xff\x7f"} {
		if _, err := DecodePacksRequest(append(bytes.Clone(old), rest...)); !errors.Is(err, ErrMessage) {
			t.Errorf("a size of %x: %v", rest, err)
		}
	}
}
