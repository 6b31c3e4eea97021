package wire

import (
	"errors"
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/process/diskfault"
)

func TestTheReasonDecides(t *testing.T) {
	for name, c := range map[string]struct {
		sent        Verdict
		full, hangs bool
	}{
		"full, reworded":         {sent: Verdict{Code: Failed, Reason: ReasonDiskFull, Detail: "any words"}, full: true},
		"hangs, reworded":        {sent: Verdict{Code: Overloaded, Reason: ReasonDiskHangs, Detail: "any words"}, hangs: true},
		"hangs, after some work": {sent: Verdict{Code: Failed, Reason: ReasonDiskHangs}},
		"mere overload":          {sent: Verdict{Code: Overloaded, Detail: "too many reads are waiting"}},
		"a later reason":         {sent: Verdict{Code: Overloaded, Reason: 200, Detail: "storage: the disk is full, and the disk hangs"}},
	} {
		got, err := DecodeVerdict(uint32(c.sent.Code), AppendVerdict(nil, c.sent))
		if err != nil || got != c.sent {
			t.Errorf("%s: decoded as %+v, %v", name, got, err)
		}
		relayed := VerdictFor(got.Code, fmt.Errorf("relayed: %w", got.Err()))
		if got.Reason <= ReasonDiskHangs && (relayed.DiskFull() != c.full || relayed.DiskHangs() != c.hangs) {
			t.Errorf("%s: relayed as %+v", name, relayed)
		}
		if got.DiskFull() != c.full || got.DiskHangs() != c.hangs {
			t.Errorf("%s: full is %t, hangs is %t", name, got.DiskFull(), got.DiskHangs())
		}
	}
}

func TestVerdictForFindsTheReason(t *testing.T) {
	for cause, want := range map[error]Reason{
		diskfault.ErrFull:    ReasonDiskFull,
		diskfault.ErrHangs:   ReasonDiskHangs,
		errors.New("closed"): ReasonNone,
	} {
		if v := VerdictFor(Failed, fmt.Errorf("commit: %w", cause)); v.Reason != want {
			t.Errorf("%v has reason %d, want %d", cause, v.Reason, want)
		}
	}
}

func TestVerdictsKeepTheirEncoding(t *testing.T) {
	for want, sent := range map[string]Verdict{
		"\x01\x00\x00\x00\x00\x00\x00\x00why": {Code: Failed, Reason: ReasonDiskFull, Detail: "why"},
		"\x02\x00\x00\x00\x00\x00\x00\x00why": {Code: Overloaded, Reason: ReasonDiskHangs, Detail: "why"},
		"\xff\x00\x00\x00\x00\x00\x00\x07why": {Code: StaleCatalog, Version: 0xff<<56 | 7, Detail: "why"},
	} {
		encoded := AppendVerdict(nil, sent)
		if string(encoded) != want {
			t.Errorf("%+v is encoded as %q, want %q", sent, encoded, want)
		}
	}
}
