package access

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/crypto/bcrypt"
)

// Hash is what is kept of a secret. One that was generated cannot be guessed, so a quick
// hash will do. One that a person has chosen needs a slow one.
type Hash struct {
	Salt   string `json:"salt,omitempty"`
	SHA256 []byte `json:"sha256,omitempty"` // of salt and secret
	Bcrypt string `json:"bcrypt,omitempty"`
}

// secretMax is how many bytes of a secret bcrypt looks at.
const secretMax = 72

// ErrPassword refuses a secret that cannot be chosen.
var ErrPassword = fmt.Errorf("a password must have 1 to %d bytes, and no NUL byte", secretMax)

// Generate makes a secret of 128 random bits.
func Generate() (secret string, h Hash) {
	secret = rand.Text()
	return secret, Quick(secret)
}

// Quick is the quick hash of a secret.
func Quick(secret string) Hash {
	salt := rand.Text()
	sum := salted(salt, secret)
	return Hash{Salt: salt, SHA256: sum[:]}
}

func salted(salt, secret string) [sha256.Size]byte {
	return sha256.Sum256(append(append(make([]byte, 0, 128), salt...), secret...))
}

// Choose is the slow hash of a secret.
func Choose(secret string) (Hash, error) {
	if !choosable(secret) {
		return Hash{}, ErrPassword
	}
	sum, err := bcrypt.GenerateFromPassword([]byte(secret), bcrypt.DefaultCost)
	return Hash{Bcrypt: string(sum)}, err
}

// imported bounds the cost, since anybody can have a node compute it.
var imported = regexp.MustCompile(`^\$2[aby]\$(0[4-9]|1[0-2])\$[./A-Za-z0-9]{53}$`)

// Import takes a slow hash that was made elsewhere, by bcrypt at a cost of at most 12.
func Import(hash string) (h Hash, ok bool) { return Hash{Bcrypt: hash}, imported.MatchString(hash) }

// choosable reports whether bcrypt tells a secret from all others.
func choosable(secret string) bool {
	return secret != "" && len(secret) <= secretMax && !strings.Contains(secret, "\x00")
}

// Slow reports whether Matches takes a twentieth of a second or more.
func (h Hash) Slow() bool { return h.Bcrypt != "" }

// Matches reports whether this is the hash of a secret.
func (h Hash) Matches(secret string) bool {
	if h.Slow() {
		return choosable(secret) && bcrypt.CompareHashAndPassword([]byte(h.Bcrypt), []byte(secret)) == nil
	}
	sum := salted(h.Salt, secret)
	return subtle.ConstantTimeCompare(sum[:], h.SHA256) == 1
}

// Equal reports whether two are the same, salt and all.
func (h Hash) Equal(o Hash) bool { return h.Bcrypt == o.Bcrypt && bytes.Equal(h.SHA256, o.SHA256) }
