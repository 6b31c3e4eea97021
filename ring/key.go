package ring

import (
	"encoding/hex"
	"fmt"
)

// Key is a node's public key (Ed25519). Who shows that it has the other half is that node,
// wherever it is.
type Key [32]byte

// String is the key in hexadecimal digits.
func (k Key) String() string { return hex.EncodeToString(k[:]) }

// MarshalText writes what String returns.
func (k Key) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (k *Key) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(k)) {
		return fmt.Errorf("a key must have %d hexadecimal digits, not %d", hex.EncodedLen(len(k)), len(text))
	}
	if _, err := hex.Decode(k[:], text); err != nil {
		return fmt.Errorf("key: %w", err)
	}
	return nil
}
