package eventscan

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
)

// Position is where a node continues a search. The zero Position is the beginning.
type Position struct {
	Table uint32
	Key   []byte
}

// Cipher encrypts positions, which clients hold between two requests. A scan can stop at any key, and
// a key names a stream that the client may have no right to know.
type Cipher struct{ aead cipher.AEAD }

// NewCipher draws a key, which lasts as long as the process.
func NewCipher() (Cipher, error) {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // it never fails
	block, err := aes.NewCipher(key)
	if err != nil {
		return Cipher{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return Cipher{aead}, err
}

// Encrypt returns the form of a position for a client.
func (c Cipher) Encrypt(p Position) []byte {
	return c.aead.Seal(nil, nil, append(binary.BigEndian.AppendUint32(nil, p.Table), p.Key...), nil)
}

// Decrypt returns the beginning for anything that c has not encrypted. So a node that has restarted
// repeats its search, and skips nothing.
func (c Cipher) Decrypt(encrypted []byte) Position {
	plain, err := c.aead.Open(nil, nil, encrypted, nil)
	if err != nil {
		return Position{}
	}
	return Position{Table: binary.BigEndian.Uint32(plain), Key: plain[4:]}
}
