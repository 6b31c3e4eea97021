package ingest

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestAShortSummaryKeepsTheReasonForARetry(t *testing.T) {
	s := Result{Refused: 99, Failed: 1}
	for line := 1; line <= 100; line++ {
		s.Errors = append(s.Errors, lineError{Line: line, Error: json.RawMessage(`"` + strings.Repeat("x", 300) + `"`), retriable: line == 70})
	}
	s.fitForShipper()
	if n := len(s.Errors); encodedBytes(s) > shipperSummaryBytes || n < 5 || s.Errors[0].Line != 1 || s.Errors[n-1].Line != 70 {
		t.Errorf("%d bytes: %+v", encodedBytes(s), s)
	}
}
