package membership

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// keyGrace is how long a key is heard that this node does not use any more: others notice
// later that all nodes have the next one.
const keyGrace = 30 * time.Second

// keys are the gossip keys that a node has. The catalog changes the key when a node goes. The
// next one is heard at once, and used as soon as all peers that are alive can hear it.
type keys struct {
	ring *memberlist.Keyring // what is sealed by; its old keys stay, for auth refuses what they seal
	auth *authenticator

	mu    sync.Mutex // guards the fields below
	held  []key      // in the order in which they came
	using int
}

type key struct {
	bytes   []byte
	since   schema.Version // nodes that have this catalog have the key
	retired time.Time      // when a later one was used; zero: none is
}

func newKeys(first []byte, since schema.Version, label string) (*keys, error) {
	auth, err := newAuthenticator(first, label)
	if err != nil {
		return nil, err
	}
	ring, err := memberlist.NewKeyring(nil, first)
	if err != nil {
		return nil, fmt.Errorf("membership: gossip key: %w", err)
	}
	return &keys{ring: ring, auth: auth, held: []key{{bytes: first, since: since}}}, nil
}

// add takes the key of a version of the catalog, unless it is the newest one already.
func (k *keys) add(next []byte, since schema.Version) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if bytes.Equal(k.held[len(k.held)-1].bytes, next) {
		return nil
	}
	if err := k.ring.AddKey(next); err != nil {
		return fmt.Errorf("membership: gossip key: %w", err)
	}
	k.held = append(k.held, key{bytes: next, since: since})
	return k.hear()
}

// hear lets in what is sealed by the keys that are held. The caller holds mu.
func (k *keys) hear() error {
	all := make([][]byte, len(k.held))
	for i, h := range k.held {
		all[i] = h.bytes
	}
	return k.auth.setKeys(all...)
}

// turn uses the newest key that all have whose catalog is at least that of oldest, and drops
// those that have been out of use for long. more: there is something to do later.
func (k *keys) turn(oldest schema.Version, now time.Time) (more bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := len(k.held) - 1; i > k.using; i-- {
		if k.held[i].since.After(oldest) {
			continue
		}
		if err := k.ring.UseKey(k.held[i].bytes); err != nil {
			return true, fmt.Errorf("membership: gossip key: %w", err)
		}
		k.using = i
		for j := range i {
			if k.held[j].retired.IsZero() {
				k.held[j].retired = now
			}
		}
	}
	count := len(k.held)
	k.held = slices.DeleteFunc(k.held, func(h key) bool { return !h.retired.IsZero() && now.Sub(h.retired) >= keyGrace })
	if len(k.held) < count {
		k.using -= count - len(k.held)
		err = k.hear()
	}
	return len(k.held) > 1, err
}

// SetKey sets the gossip key of a version of the catalog.
func (m *Membership) SetKey(key []byte, since schema.Version) error {
	err := m.keys.add(key, since)
	conc.Signal(m.keySet)
	return err
}

// turnKeys uses the next key if it is time. more: it is to be called again.
func (m *Membership) turnKeys() (more bool) {
	m.mu.Lock()
	peers, oldest := m.peers, m.notice.Version
	m.mu.Unlock()
	if least, some := m.table.oldest(peers); some && oldest.After(least) {
		oldest = least
	}
	more, err := m.keys.turn(oldest, time.Now())
	if err != nil {
		m.env.Logger.Warn("could not rotate the gossip key", "error", err)
	}
	return more
}

// oldest is the smallest version of the catalog that an alive peer tells of; false: none does.
func (t *table) oldest(peers []Peer) (least schema.Version, some bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range peers {
		e := t.entries[p.ID]
		if p.ID == t.self || e == nil || !e.status.Alive {
			continue
		}
		if !some || least.After(e.notice.Version) {
			least, some = e.notice.Version, true
		}
	}
	return least, some
}
