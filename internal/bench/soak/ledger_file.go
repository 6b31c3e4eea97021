package soak

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// A ledger's file has a line with the format and a checksum, and then the ledger as JSON.
const (
	ledgerHeader   = "dunlin soak ledger %d %08x\n"
	ledgerFormat   = 1
	ledgerBytesMax = 64 << 20
)

func (l *ledger) encode() ([]byte, error) {
	body, err := json.Marshal(l)
	body = append(body, '\n')
	return append(fmt.Appendf(nil, ledgerHeader, ledgerFormat, crc32.ChecksumIEEE(body)), body...), err
}

func decodeLedger(content []byte) (*ledger, error) {
	var format int
	var checksum uint32
	_, err := fmt.Fscanf(bytes.NewReader(content), ledgerHeader, &format, &checksum)
	_, body, _ := bytes.Cut(content, []byte("\n"))
	switch {
	case err != nil:
		return nil, badFlag("the file is not a ledger: give another --ledger")
	case format != ledgerFormat:
		return nil, fmt.Errorf("the ledger has format %d: use the release that wrote it", format)
	case checksum != crc32.ChecksumIEEE(body):
		return nil, errors.New("the ledger is damaged, so its run cannot be checked: start a new run with another --ledger")
	}
	l := &ledger{Checks: map[string]*Findings{}, Services: map[string]*serviceStats{}}
	if err := json.Unmarshal(body, l); err != nil {
		return nil, err
	}
	l.addMissingParts()
	return l, nil
}

func readLedger(path string) (*ledger, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, ledgerBytesMax))
	if err != nil {
		return nil, err
	}
	l, err := decodeLedger(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return l, nil
}

// locateLedger follows a symbolic link, which a checkpoint would replace. It refuses a file that is
// no ledger, before the lock and the checkpoints touch that file's neighbours.
func locateLedger(path string) (string, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return path, nil
	}
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		target, err := filepath.EvalSymlinks(path)
		if err != nil {
			return "", badFlag("--ledger %s is a broken link: name the file itself", path)
		}
		return locateLedger(target)
	}
	if err == nil && !info.Mode().IsRegular() {
		return "", badFlag("--ledger %s is not a regular file: name a file, such as soak.ledger", path)
	}
	_, err = readLedger(path)
	return path, err
}

// replaceFile leaves the old content or the new one, also after a power cut. The caller holds the lock.
func replaceFile(path string, content []byte) error {
	next, err := os.Create(path + ".next")
	if err != nil {
		return err
	}
	_, err = next.Write(content)
	if err := errors.Join(err, next.Sync(), next.Close()); err != nil {
		return err
	}
	if err := os.Rename(next.Name(), path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// lockLedger keeps a second command out until unlock, or until the process ends. The lock has a
// file of its own, because each checkpoint replaces the ledger's file.
func lockLedger(path string) (unlock func(), err error) {
	f, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return nil, fmt.Errorf("lock the ledger: %w", err)
	}
	locked, err := tryLock(f)
	if err == nil && (!locked || !isLinked(f)) {
		err = fmt.Errorf("another command is using %s: wait for it, or stop it with Ctrl-C", path)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() {
		// A file with content is another program's: "--ledger yarn" must not delete yarn.lock.
		if info, err := f.Stat(); err == nil && info.Size() == 0 {
			_ = os.Remove(f.Name()) // a file that stays locks nobody out
		}
		_ = f.Close() // nothing was written
	}, nil
}

// isLinked reports whether a file still has its name. The lock's last holder may have just removed it.
func isLinked(f *os.File) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(f.Name())
	return err == nil && os.SameFile(opened, named)
}
