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
	for _, marker := range markers {
		for at := 0; at < markerLength; at += markerPiece {
			pieces[binary.LittleEndian.Uint64([]byte(marker[at:]))] = marker
		}
	}
	held := map[string]bool{}
	for _, file := range files {
		run := 0 // of letters and digits, which spares most look-ups
		for i, c := range file.Content {
			run++
			if c < '0' || c > 'z' {
				run = 0
			}
			if run < markerPiece {
				continue
			}
			if marker, ok := pieces[binary.LittleEndian.Uint64(file.Content[i+1-markerPiece:])]; ok {
				held[marker] = true
			}
		}
	}
	return held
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
