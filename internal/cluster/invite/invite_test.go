package invite

import (
	"bytes"
	"crypto/rand"
	"strings"
	"testing"
)

func secret(t *testing.T) Secret {
	t.Helper()
	token, err := NewToken(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	s, err := ReadToken(token)
	if err != nil {
		t.Fatalf("%s: %v", token, err)
	}
	return s
}

// TestProofs: one counts for the secret, the side and the channel for which it was made.
func TestProofs(t *testing.T) {
	ours, other := secret(t), secret(t)
	here, there := [32]byte{1}, [32]byte{2}
	proof := ours.Prove(Joiner, here)
	if !ours.Proven(proof, Joiner, here) {
		t.Error("a right proof is refused")
	}
	for what, taken := range map[string]bool{
		"of another token":   other.Proven(proof, Joiner, here),
		"sent back":          ours.Proven(proof, Member, here),
		"relayed":            ours.Proven(proof, Joiner, there),
		"cut off":            ours.Proven(proof[:8], Joiner, here),
		"that is none":       ours.Proven(nil, Joiner, here),
		"of an empty secret": Secret(nil).Proven(Secret(nil).Prove(Joiner, here), Joiner, here),
	} {
		if taken {
			t.Errorf("a proof %s is taken", what)
		}
	}
}

func TestTokens(t *testing.T) {
	if bytes.Equal(secret(t), secret(t)) {
		t.Error("two tokens are the same")
	}
	for _, bad := range []string{"", "changeme", strings.Repeat("x", TokenMin-1), strings.Repeat("x", TokenMax+1), strings.Repeat("x y", 20), strings.Repeat("x", 30) + "\n"} {
		if _, err := ReadToken(bad); err == nil {
			t.Errorf("%q is taken for a token", bad)
		}
	}
	if _, err := NewToken(strings.NewReader("short")); err == nil {
		t.Error("a token was made of too few random bits")
	}
}
