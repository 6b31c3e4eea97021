package storage

import (
	"encoding/binary"
	"path/filepath"
)

// OpenTentative is Open for a start that may yet be refused: Identity has the next boot number,
// but the directory does not until CountBoot is called.
func OpenTentative(cfg Config, env Env) (*Engine, error) { return open(cfg, env, true) }

// CountBoot makes the boot number of this start durable. It must precede showing that number to
// another node.
func (e *Engine) CountBoot() error {
	return e.metadata.Set(keyBoot, binary.AppendUvarint(nil, e.dir.identity.Boot))
}

// Exists reports whether a directory holds the stores of a node.
func Exists(fs FS, dir string) bool {
	_, err := fs.Stat(filepath.Join(dir, complete))
	return err == nil
}
