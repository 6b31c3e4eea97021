package groupsync

import (
	"crypto/sha256"
	"encoding/hex"
)

// LetterKey is the Letter.Key of a failed event. It differs between groups, and between events of two streams
// that have one id.
func LetterKey(group, stream, id string) string {
	sum := sha256.Sum256([]byte(group + "\x00" + id + "\x00" + stream))
	return hex.EncodeToString(sum[:16])
}
