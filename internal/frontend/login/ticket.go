package login

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"time"

	"github.com/dunlindb/dunlin/access"
)

const (
	// ticketScheme begins an Authorization header that has a ticket.
	ticketScheme = "Ticket "
	// ticketLifetime limits the use of a ticket that a browser has left on its disk.
	ticketLifetime = time.Hour
	// A ticket is a signature, its expiry and the user's name, in base64.
	ticketExpiryAt = sha256.Size
	ticketNameAt   = ticketExpiryAt + 8
)

// Ticket returns an Authorization header that stands in for the caller's password for an hour, so
// that the console does not have to store a password. Only this process accepts the ticket, and only
// while the user has that password and has not logged out.
//
// The result is empty unless the caller has logged in with a password: a ticket cannot be renewed
// with a ticket.
func (c *Caller) Ticket() string {
	if c.secret == nil || c.byTicket {
		return ""
	}
	// The monotonic clock dates a ticket, so a step of the wall clock does not extend it.
	expiry := time.Since(c.logins.started) + ticketLifetime
	claim := append(binary.BigEndian.AppendUint64(nil, uint64(expiry)), c.Name...)
	ticket := append(c.logins.sign(claim, c.Name, c.secret), claim...)
	return ticketScheme + base64.RawURLEncoding.EncodeToString(ticket)
}

// LogOut ends all tickets that this process has issued to the caller's user. A page renews its
// ticket, so the one that it shows is not the only one of which there may be a copy.
func (c *Caller) LogOut() {
	c.logins.logouts.Store(c.Name, []byte(rand.Text()))
	c.Audit("logout", "", nil)
}

// redeem logs the caller in by a ticket.
func (c *Caller) redeem(text string) error {
	ticket, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(ticket) < ticketNameAt {
		return c.Refuse("login", "", ErrWrong)
	}
	signature, claim := ticket[:ticketExpiryAt], ticket[ticketExpiryAt:]
	expiry := time.Duration(binary.BigEndian.Uint64(claim))
	policy := c.logins.env.Policy()
	role := policy.Role(string(ticket[ticketNameAt:]))
	if role == nil || role.NoLogin || time.Since(c.logins.started) >= expiry {
		return c.Refuse("login", "", ErrWrong)
	}
	for i := range role.Secrets {
		if secret := &role.Secrets[i]; hmac.Equal(signature, c.logins.sign(claim, role.Name, secret)) {
			c.Name, c.secret, c.policy, c.role = role.Name, secret, policy, role
			c.byTicket = true
			return nil
		}
	}
	return c.Refuse("login", "", ErrWrong)
}

// sign covers the password's salted hash too. A new password therefore ends a ticket, and a new
// user of the same name does not inherit it.
func (l *Logins) sign(claim []byte, user string, secret *access.Hash) []byte {
	password := sha256.Sum256(append([]byte(secret.Bcrypt), secret.SHA256...))
	key := l.ticketKey
	if renewed, ok := l.logouts.Load(user); ok {
		key = renewed.([]byte)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write(password[:])
	mac.Write(claim)
	return mac.Sum(nil)
}
