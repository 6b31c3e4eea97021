package life

import (
	"encoding/binary"
	"math/rand/v2"
	"regexp"

	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// A marker is random text. The simulator's stores compress without entropy coding, so a marker stays
// readable in a file, unless a part of it happens to repeat earlier bytes. A file therefore counts
// as holding a marker if it has any one of its three pieces.
const (
	markerPiece  = 8 // the bytes of a uint64
	markerLength = 3 * markerPiece
	letters      = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
)

func randomText(draw *rand.Rand, length int) string {
	text := make([]byte, length)
	for i := range text {
		text[i] = letters[draw.IntN(len(letters))]
	}
	return string(text)
}

// eventLabel finds an event's row key and marker, however the API has wrapped its data.
var eventLabel = regexp.MustCompile(`~(e\d+)~(\w{24})`)

// markersIn returns those of some markers that files hold.
func markersIn(markers []string, files ...disk.File) map[string]bool {
	pieces := make(map[uint64]string, 3*len(markers))
	var possible pieceFilter
	for _, marker := range markers {
		for at := 0; at < markerLength; at += markerPiece {
			piece := binary.LittleEndian.Uint64([]byte(marker[at:]))
			pieces[piece] = marker
			possible.add(piece)
		}
	}
	held := map[string]bool{}
	for _, file := range files {
		for rest := file.Content; len(rest) >= markerPiece; rest = rest[1:] {
			piece := binary.LittleEndian.Uint64(rest)
			if !possible.mayHave(piece) {
				continue
			}
			if marker, ok := pieces[piece]; ok {
				held[marker] = true
			}
		}
	}
	return held
}

// pieceFilter has a bit for the hash of each piece. It spares most look-ups in a map.
type pieceFilter [1 << pieceHashBits / 64]uint64

const pieceHashBits = 17

func hashPiece(piece uint64) uint64 { return piece * 0x9e3779b97f4a7c15 >> (64 - pieceHashBits) }

func (f *pieceFilter) add(piece uint64) {
	hash := hashPiece(piece)
	f[hash/64] |= 1 << (hash % 64)
}

func (f *pieceFilter) mayHave(piece uint64) bool {
	hash := hashPiece(piece)
	return f[hash/64]&(1<<(hash%64)) != 0
}

// markersOf lists the markers that were written to rows.
func markersOf(rows map[string]*row) (markers []string) {
	for _, r := range rows {
		for _, v := range r.versions {
			if v.value != "" && !v.unnamed {
				markers = append(markers, v.value)
			}
		}
	}
	return markers
}
