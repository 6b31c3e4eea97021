package node

import (
	"crypto/ed25519"
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/storage"
)

// keySeed is where the seed of the node's key pair is kept in Meta.
const keySeed = "node/key"

// openKey returns the node's key pair, which it makes at its first start.
func openKey(meta *storage.Meta, entropy io.Reader) (ed25519.PrivateKey, error) {
	seed, ok, err := meta.Get(keySeed)
	if err != nil {
		return nil, fmt.Errorf("node: read this node's key: %w", err)
	}
	if !ok {
		seed = make([]byte, ed25519.SeedSize)
		if _, err := io.ReadFull(entropy, seed); err != nil {
			return nil, fmt.Errorf("node: generate this node's key: %w", err)
		}
		if err := meta.Set(keySeed, seed); err != nil {
			return nil, fmt.Errorf("node: store this node's key: %w", err)
		}
	}
	if len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("node: this node's key has %d bytes on disk, not %d: keep the directory, and replace the node (dunlin node replace)", len(seed), ed25519.SeedSize)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}
