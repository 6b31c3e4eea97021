// Package invite implements join tokens, by which a new node and a member authenticate each
// other. Both prove that they know the token without revealing it. A proof is bound to its TLS
// channel, so a man in the middle cannot relay it.
//
// Everything here is pure: no I/O, no clock, no goroutine.
package invite

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"strings"
)

// TokenMin is how many characters a token has at least. One with fewer could be found by
// trying, from a single proof.
const TokenMin = 26

// TokenMax is how many it has at most.
const TokenMax = 1024

// NewToken makes a token of 128 random bits.
func NewToken(entropy io.Reader) (string, error) {
	bits := make([]byte, 16)
	if _, err := io.ReadFull(entropy, bits); err != nil {
		return "", fmt.Errorf("generate a join token: %w", err)
	}
	return "dj-" + base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(bits), nil
}

// Secret is what both sides make of a token, and prove to know.
type Secret []byte

// ReadToken checks a token, and makes the secret of it.
func ReadToken(token string) (Secret, error) {
	switch {
	case len(token) < TokenMin || len(token) > TokenMax:
		return nil, fmt.Errorf("the join token has %d characters: use the token that \"dunlin node invite\" prints, or at least %d random characters", len(token), TokenMin)
	case strings.ContainsAny(token, " \t\r\n"):
		return nil, errors.New("the join token contains spaces or line breaks")
	}
	sum := sha256.Sum256([]byte("dunlin join token\x00" + token))
	return sum[:], nil
}

// Side is who proves: what one side has said is no proof of the other.
type Side string

// The two sides.
const (
	Joiner Side = "joiner"
	Member Side = "member"
)

// Prove shows on a channel that one side knows the secret.
func (s Secret) Prove(side Side, binding [32]byte) []byte {
	mac := hmac.New(sha256.New, s)
	mac.Write(binding[:])
	mac.Write([]byte(side))
	return mac.Sum(nil)
}

// Proven reports whether a proof is that of one side, on a channel.
func (s Secret) Proven(proof []byte, side Side, binding [32]byte) bool {
	return len(s) == sha256.Size && hmac.Equal(proof, s.Prove(side, binding))
}
