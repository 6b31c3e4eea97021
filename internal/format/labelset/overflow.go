package labelset

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// Loki accepts 45 KiB of labels, but a stream's name is in every key and cursor. So the longest labels
// of a large set overflow into the metadata of each line, and one label stands for them in the name:
//
//	loki/default/-/{__overflow__="9f86d081884c7d65 sql",app="db"}    ["slow",{"sql":"select …"}]
//
// The hash keeps different sets in different streams. The names tell a reader whether the labels that
// it needs are in the lines. The choice of the labels is part of the stored format, since a retry must
// reach the same stream.

// OverflowLabel stands for the labels that have moved into the metadata.
const OverflowLabel = "__overflow__"

// The limits of a set with an overflow. Each line repeats the moved labels.
const (
	MaxLabels = 64
	MaxBytes  = 64 << 10 // of all names and values
)

// MaxFixedGroup is the length up to which the label of the group is always in the name. Releases up to 0.7
// could move a longer one, and gave that stream no group.
const MaxFixedGroup = 63

const (
	// shortNameBytes is the default of limits.key_bytes. It does not follow the setting, on which nodes may differ.
	shortNameBytes = 1 << 10
	hashDigits     = 16
	// listedBytes limits each name that the overflow lists.
	listedBytes = 24
)

// Shorten returns a name of at most 1 KiB for labels that Name accepts and that all have a value, and
// the labels that this name lacks. It returns false if the labels exceed a limit.
//
// The label of the group never moves: the stream would escape its namespace's permissions and retention.
func Shorten(tenant string, labels []Label) (name string, moved []Label, ok bool) {
	if len(labels) > MaxLabels || sizeOf(labels...) > MaxBytes {
		return "", nil, false
	}
	group := groupLabelOf(labels)
	var fixed, movable []Label
	for _, l := range labels {
		switch l.Name {
		case group.Name:
			fixed = append(fixed, l)
		case OverflowLabel:
			moved = append(moved, l)
		default:
			movable = append(movable, l)
		}
	}
	slices.SortFunc(movable, func(a, b Label) int { return cmp.Or(sizeOf(b)-sizeOf(a), compareNames(a, b)) })
	for ; ; movable = movable[1:] {
		if sizeOf(fixed...)+sizeOf(movable...) < shortNameBytes {
			slices.SortFunc(moved, compareNames)
			name, err := Name(tenant, slices.Concat(fixed, movable, []Label{overflowLabelOf(moved)}))
			if err == nil && len(name) <= shortNameBytes {
				return name, moved, true
			}
		}
		if len(movable) == 0 {
			return "", nil, false
		}
		moved = append(moved, movable[0])
	}
}

func compareNames(a, b Label) int { return strings.Compare(a.Name, b.Name) }

func sizeOf(labels ...Label) (size int) {
	for _, l := range labels {
		size += len(l.Name) + len(l.Value)
	}
	return size
}

// overflowLabelOf takes sorted labels. Without any, the result has no value.
func overflowLabelOf(moved []Label) Label {
	if len(moved) == 0 {
		return Label{}
	}
	sum := sha256.Sum256(AppendData(nil, nil, moved))
	words := []string{hex.EncodeToString(sum[:hashDigits/2])}
	for _, l := range moved {
		words = append(words, listed(l.Name))
	}
	return Label{OverflowLabel, strings.Join(words, " ")}
}

// listed ends a long name with a checksum, because the names of Kubernetes share long beginnings.
func listed(name string) string {
	if len(name) <= listedBytes {
		return name
	}
	return fmt.Sprintf("%s~%08x", name[:listedBytes-len("~01234567")], crc32.ChecksumIEEE([]byte(name)))
}

// Overflow lists the names of a stream's moved labels, with spaces between them. It is nil if none has moved.
type Overflow []byte

// MayOverflow is a quick test of a stream's name. It is true of every name with an overflow.
func MayOverflow(name []byte) bool { return bytes.Contains(name, []byte(OverflowLabel)) }

// OverflowOf takes the labels in a stream's name. A sender's own OverflowLabel is an ordinary label.
func OverflowOf(labels ...RawLabel) Overflow {
	value := Value(labels, OverflowLabel)
	if value == nil {
		return nil
	}
	hash, names, _ := bytes.Cut(value, []byte(" "))
	if len(hash) != hashDigits || len(bytes.TrimLeft(hash, "0123456789abcdef")) > 0 {
		return nil
	}
	return names
}

// Has reports whether a label has moved, provided that the stream's name lacks that label.
func (o Overflow) Has(name string) bool {
	if o == nil {
		return false
	}
	wanted := listed(name)
	for rest := []byte(o); len(rest) > 0; {
		var word []byte
		word, rest, _ = bytes.Cut(rest, []byte(" "))
		if string(word) == wanted {
			return true
		}
	}
	return false
}

// AppendMoved takes the labels in a stream's name, and appends the moved labels from the data of a line.
//
// It appends none if they contradict the name's group, for the reason that AppendLabels gives.
func (o Overflow) AppendMoved(labels []RawLabel, data []byte) []RawLabel {
	_, metadata := SplitData(data)
	if metadata == nil {
		return labels
	}
	all := labels
	var unescaped []byte
	for end := 1; ; {
		name, at, ok := jsonwalk.NextMember(metadata, end)
		if !ok {
			break
		}
		end = jsonwalk.SkipValue(metadata, at)
		if o.Has(string(name)) && Value(labels, string(name)) == nil {
			all = append(all, RawLabel{name, jsonwalk.Text(metadata[at:end], &unescaped)})
		}
	}
	named, actual := groupOf(labels), groupOf(all)
	if bytes.Equal(named, actual) || (named == nil && len(actual) > MaxFixedGroup) {
		return all
	}
	return labels
}
