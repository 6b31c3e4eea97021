package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	pebblerecord "github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/test/imitate"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// secretNumber stands for a file number that no key knows.
const secretNumber = 1_002_345_678_901

// editWith is the beginning of a manifest's record, and some bytes in place of its tables' keys.
func editWith(nextFile uint64, keys []byte) []byte {
	const tagNextFile, noTag = 3, 0
	return append(append(binary.AppendUvarint([]byte{tagNextFile}, nextFile), noTag), keys...)
}

// drawManifest writes random records with Pebble's writer, and returns the size of the file before the
// last record too. Some records span blocks, and some leave padding.
func drawManifest(t *testing.T, rng *rand.Rand) (m manifestFile, synced int) {
	var file bytes.Buffer
	w := pebblerecord.NewWriter(&file)
	for i := range uint64(2 + rng.IntN(4)) {
		synced = file.Len()
		toBlockEnd := max(1, logfile.BlockSize-synced%logfile.BlockSize-rng.IntN(4*manifestHeaderSize))
		sizes := []int{1 + rng.IntN(200), 1 + rng.IntN(3000), 1 + rng.IntN(3*logfile.BlockSize), toBlockEnd}
		payload := make([]byte, sizes[rng.IntN(len(sizes))])
		for i := range payload {
			payload[i] = byte(rng.Uint32())
		}
		_, err := w.WriteRecord(editWith(secretNumber+i, payload))
		succeed(t, errors.Join(err, w.Flush()))
	}
	return file.Bytes(), synced
}

func TestTornManifestIsNotDamaged(t *testing.T) {
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 1))
		m, synced := drawManifest(t, rng)
		check := func(state string, m manifestFile) {
			if at, damaged := m.damage(); damaged {
				t.Fatalf("seed %d: %s, %d of %d bytes synced: damage at %d", seed, state, synced, len(m), at)
			}
		}
		check("intact", m)
		for end := synced; end < min(len(m), synced+3*manifestHeaderSize); end++ {
			check("cut in a header", m[:end])
		}
		for range 3 {
			check("cut", m[:synced+rng.IntN(len(m)-synced)])
			sector := (synced + rng.IntN(len(m)-synced)) / sectorSize * sectorSize
			clear(m[max(synced, sector):min(len(m), sector+sectorSize)])
			check("a sector is lost", m)
		}
	}
}

// FuzzTornManifest tears a manifest's last record, whose key the fuzzer chooses. Neither the check of a start
// nor a rescue may take a part of that key for a record.
func FuzzTornManifest(f *testing.F) {
	for _, secret := range []bool{false, true} {
		// Each byte of the header lies at the boundary of a sector in turn.
		for shift := range uint16(4 * manifestHeaderSize) {
			for _, lost := range []uint64{0, 1, 2, 0xf0f0_0000_0000_0005} {
				f.Add(imitate.Plain(editWith(7, nil)), secret, sectorSize-shift, lost, 1000*uint32(shift))
			}
		}
	}
	f.Fuzz(func(t *testing.T, key []byte, secret bool, shift uint16, lost uint64, cut uint32) {
		nextFile := uint64(7)
		if secret {
			nextFile = secretNumber
		}
		var file bytes.Buffer
		w := pebblerecord.NewWriter(&file)
		written := [][]byte{editWith(nextFile, make([]byte, shift)), editWith(nextFile, bytes.Repeat(key, 40_000/max(1, len(key))))}
		_, err := w.WriteRecord(written[0])
		succeed(t, err)
		synced := file.Len()
		_, err = w.WriteRecord(written[1])
		succeed(t, err)
		m := manifestFile(file.Bytes()[:file.Len()-int(cut)%(file.Len()-synced)])
		for at := synced; at < len(m); at += sectorSize - at%sectorSize {
			if sector := at/sectorSize - synced/sectorSize; lost>>(sector%64)&1 == 1 {
				clear(m[at:min(len(m), at-at%sectorSize+sectorSize)])
			}
		}

		if at, damaged := m.damage(); damaged {
			t.Errorf("a power loss leaves damage at byte %d; %d were synced", at, synced)
		}
		if got := m.records(); len(got) == 0 || !slices.EqualFunc(got, written[:min(2, len(got))], bytes.Equal) {
			t.Errorf("a rescue reads %d records, which are not those that were written", len(got))
		}
	})
}

// The zeros begin with a header, as they do in a torn record. Only the records after them show the damage.
func TestZeroedHeaderInAManifestOfPebble(t *testing.T) {
	fs := vfs.NewMem()
	e := mustOpen(t, testConfig(), fs)
	for i := range 30 {
		succeed(t, e.hints.Set(storeKey(i), nil, nil))
		succeed(t, e.hints.Flush())
	}
	succeed(t, e.Close())
	_, intact, err := readManifest(fs, filepath.Join(testConfig().Dir, hintsDir))
	succeed(t, err)
	for at := range intact.chunks() {
		if at < sectorSize || at > len(intact)-3*sectorSize {
			continue
		}
		m := slices.Clone(intact)
		clear(m[at : at+sectorSize])
		if _, damaged := m.damage(); !damaged {
			t.Errorf("zeros from byte %d of %d on are not found", at, len(m))
		}
	}
}

func TestDamageInManifests(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 2))
		m, synced := drawManifest(t, rng)
		places := []int{rng.IntN(synced), synced + rng.IntN(len(m)-synced), len(m) - 1}
		for i := range manifestHeaderSize {
			places = append(places, i, synced+i)
		}
		for _, at := range places {
			if logfile.BlockSize-at%logfile.BlockSize < manifestHeaderSize {
				continue // the byte may be padding
			}
			bit := byte(1) << rng.IntN(8)
			m[at] ^= bit
			if _, damaged := m.damage(); !damaged {
				t.Errorf("seed %d: the flipped bit %#x in byte %d of %d is not found", seed, bit, at, len(m))
			}
			m[at] ^= bit
		}
		first, _ := m.chunkAt(0)
		if _, damaged := m[:rng.IntN(first)].damage(); !damaged {
			t.Errorf("seed %d: a cut in the first record is not found", seed)
		}
		clear(m[max(0, synced-2*sectorSize):synced])
		if _, damaged := m.damage(); !damaged {
			t.Errorf("seed %d: a zeroed sector before the last record is not found", seed)
		}
	}
}

func TestOverwrittenEndOfManifest(t *testing.T) {
	var file bytes.Buffer
	w := pebblerecord.NewWriter(&file)
	const size = 100
	for range 20 {
		_, err := w.WriteRecord(bytes.Repeat([]byte{'x'}, size-manifestHeaderSize))
		succeed(t, err)
	}
	for _, c := range []struct {
		name string
		from int
		with []byte
	}{
		{"zeros over several records", 2 * sectorSize, make([]byte, file.Len())},
		{"an unknown type", 19 * size, []byte{9, 9, 9, 9, 9, 9, 9}},
		{"a length beyond the block", 19 * size, []byte{9, 9, 9, 9, 0xff, 0xff}},
	} {
		m := manifestFile(bytes.Clone(file.Bytes()))
		copy(m[c.from:], c.with)
		if at, damaged := m.damage(); !damaged || at != c.from/size*size {
			t.Errorf("%s: damaged is %t, at %d", c.name, damaged, at)
		}
	}
}

// The last record of each manifest adds the table file that holds the store's newest write.
func TestDamagedManifestIsRefused(t *testing.T) {
	for _, name := range []string{metaDir, hintsDir, rowsDir} {
		cfg := testConfig()
		cfg.Dir = filepath.Join(t.TempDir(), "data")
		cfg.DiskReserve = 0
		fs := unsyncedDisk()
		key := rowKey(t, &plainShape, []byte(name), 1)
		e := mustOpen(t, cfg, fs)
		succeed(t, storeOf(e, name).Set(key, liveRow(1), nil))
		succeed(t, storeOf(e, name).Flush())
		succeed(t, e.Close())
		path, intact, err := readManifest(fs, filepath.Join(cfg.Dir, name))
		succeed(t, err)
		flipped := slices.Clone(intact)
		flipped[len(flipped)-10] ^= 1
		succeed(t, os.WriteFile(path, flipped, 0o600))

		if _, err := Open(cfg, testEnv(fs)); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), filepath.Base(path)) {
			t.Fatalf("a start with a damaged manifest of %s: %v", name, err)
		}
		checkWorkspaceSeesManifest(t, cfg.Dir, name)

		succeed(t, stopmark.Remove(fs, filepath.Join(cfg.Dir, name)))
		if _, err := Open(cfg, testEnv(fs)); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("a start after a crash, with a damaged manifest of %s: %v", name, err)
		}

		succeed(t, os.WriteFile(path, intact, 0o600))
		e = mustOpen(t, cfg, fs)
		if _, found, err := get(storeOf(e, name), key); err != nil || !found {
			t.Errorf("the refused start has cost %s its newest write: %v", name, err)
		}
		succeed(t, e.Close())
	}
}

func storeOf(e *Engine, name string) *pebble.DB {
	return map[string]*pebble.DB{metaDir: e.meta, hintsDir: e.hints, rowsDir: e.rows}[name]
}

func checkWorkspaceSeesManifest(t *testing.T, dir, store string) {
	w, err := NewWorkspace()
	succeed(t, err)
	defer w.Close()
	if _, err := w.Open(dir); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a workspace with a damaged manifest of %s: %v", store, err)
	}
	s, err := w.Rescue(dir)
	succeed(t, err)
	if !s.LostFiles {
		t.Errorf("a rescue does not report the damaged manifest of %s", store)
	}
}
