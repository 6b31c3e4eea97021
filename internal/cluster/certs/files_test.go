package certs

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

func TestFilesAsWindowsSavesThem(t *testing.T) {
	own := Authorities{must(NewAuthority("own"))}
	c := must(own[0].sign([]string{"node"}, time.Now(), time.Now()))
	for _, enc := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		write := func(kind string, der []byte) string {
			text := bytes.ReplaceAll(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), []byte("\n"), []byte("\r\n"))
			path := filepath.Join(t.TempDir(), "pem")
			must(0, os.WriteFile(path, must(enc.NewEncoder().Bytes(text)), 0o600))
			return path
		}
		got, err := loadKeyPair(write("CERTIFICATE", c.Certificate[0]), write("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(c.PrivateKey))))
		if err != nil || !got.Leaf.Equal(c.Leaf) {
			t.Errorf("%v: %v", enc, err)
		}
	}
}
