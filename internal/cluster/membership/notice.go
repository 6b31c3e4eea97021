package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Notice is what a node tells all others of itself: which catalog it has, and where it is.
type Notice struct {
	Version   schema.Version
	Hash      [32]byte // of the catalog's document
	Internode string   // its address; empty: it is longer than 255 bytes
	// Start identifies this run of the node's process; zero: its release does not tell.
	Start uuid.UUID
}

// A notice travels as a node's memberlist meta:
// format u8 | cluster UUID 16 | generation u64 | version u64 | hash 32 |
// length u8 | internode address | start UUID 16, unless it is zero.
const (
	metaFormat = 1
	metaSize   = 1 + 16 + 8 + 8 + 32
)

// errForeign means that a node belongs to another cluster.
var errForeign = errors.New("it belongs to another cluster")

func appendMeta(dst []byte, cluster uuid.UUID, f Notice) []byte {
	dst = append(dst, metaFormat)
	dst = append(dst, cluster[:]...)
	dst = binary.BigEndian.AppendUint64(dst, f.Version.Generation)
	dst = binary.BigEndian.AppendUint64(dst, f.Version.Number)
	dst = append(dst, f.Hash[:]...)
	if len(f.Internode) > math.MaxUint8 {
		f.Internode = ""
	}
	dst = append(append(dst, byte(len(f.Internode))), f.Internode...)
	if f.Start == uuid.Nil {
		return dst
	}
	return append(dst, f.Start[:]...)
}

// parseMeta reads a node's meta. Later formats may append fields: bytes beyond
// the known ones are ignored.
func parseMeta(meta []byte, cluster uuid.UUID) (Notice, error) {
	var f Notice
	if len(meta) < metaSize {
		return f, fmt.Errorf("its metadata has %d bytes, not %d", len(meta), metaSize)
	}
	if meta[0] < metaFormat {
		return f, fmt.Errorf("its metadata has format %d, not %d", meta[0], metaFormat)
	}
	if [16]byte(meta[1:17]) != cluster {
		return f, errForeign
	}
	f.Version.Generation = binary.BigEndian.Uint64(meta[17:25])
	f.Version.Number = binary.BigEndian.Uint64(meta[25:33])
	f.Hash = [32]byte(meta[33:65])
	if rest := meta[metaSize:]; len(rest) > 0 && len(rest) > int(rest[0]) {
		end := 1 + int(rest[0])
		f.Internode = string(rest[1:end])
		if start := rest[end:]; len(start) >= len(f.Start) {
			f.Start = uuid.UUID(start[:len(f.Start)])
		}
	}
	return f, nil
}
