package push

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// lineID makes the id of a line. An id's time has steps of 100 ns, and its other 62 bits are:
//
//	 7 bits   the remaining nanoseconds, which labelset.Nanoseconds reads
//	 5 bits   the length n of the position
//	 n bits   the position among the request's lines of this stream and nanosecond
//	the rest  a hash of the data, which keeps apart the lines of requests that share an instant
//
// The id does not depend on the rest of the request, since some senders add lines to a batch before
// they retry it. So identical lines of one instant are all stored if they come in one request, but
// in a later request they cannot be told from a retry.
func lineID(t time.Time, position uint32, data []byte) event.ID {
	const lengthBits, afterLength = 5, 50
	length := bits.Len32(position)
	order := (uint64(t.Nanosecond()%100)<<lengthBits|uint64(length))<<length | uint64(position)
	hashBits := afterLength - length
	sum := sha256.Sum256(data)
	low := order<<hashBits | binary.BigEndian.Uint64(sum[:])>>(64-hashBits)
	return event.LineID(t, uint32(low>>event.IncarnationBits), uint32(low))
}
