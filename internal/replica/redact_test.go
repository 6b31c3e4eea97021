package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/storage"
)

func TestVerdictsNameNoFileNumber(t *testing.T) {
	f, _ := restarted(t, nil)
	defer f.stop(t)
	const text = "read /data/rows/1002934857123.sst: block 4096/812 of file 1002934857123"
	for _, err := range []error{errors.New(text), fmt.Errorf("%w: %s", storage.ErrCorrupt, text)} {
		if got := f.reads.failure("read", 1, 0, err).Detail; !strings.Contains(got, "read /data/rows/*.sst: block 4096/812 of file *") {
			t.Errorf("a client would see %q", got)
		}
	}
}
