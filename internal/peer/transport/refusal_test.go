package transport

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// TestAdviceToWipeIsNotQuoted: release 0.2 gives it to a copy, which may be the only backup.
func TestAdviceToWipeIsNotQuoted(t *testing.T) {
	const reason = "it may have been started from an older copy of its directory, and so have forgotten what it acknowledged"
	refusal := &wire.ControlError{Kind: "refused", Text: reason + ": wipe the directory and replace the node"}
	for _, err := range []error{refusal, &RefusedError{refusal}} {
		if !strings.HasSuffix(err.Error(), reason) {
			t.Errorf("%T says %q", err, err)
		}
	}
}
