package users

import "testing"

func TestWriteRatesAsTyped(t *testing.T) {
	for text, want := range map[string]int64{"5MB": 5e6, " 5 MB/s": 5e6, "1.5MiB": 3 << 19, "64k": 64 << 10, "Unlimited": 0, "off": 0} {
		if got, err := parseWriteRate(text); err != nil || got != want {
			t.Errorf("%q: %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "0", "0MB", "-1", "5Mb", "5Mbps", "1,5MB", "5MB/min"} {
		if got, err := parseWriteRate(text); err == nil {
			t.Errorf("%q is read as %d", text, got)
		}
	}
}
