package quantity

import "testing"

func TestUnits(t *testing.T) {
	for unit, accepted := range map[Unit]map[string]float64{
		Seconds: {"300ms": 0.3, "1.5h": 5400, "2h45m": 9900, "0.10ms": 0.0001, "5µs": 5e-6, "5us": 5e-6, "7ns": 7e-9, "-1s": -1, "0": 0},
		Bytes: {"20B": 20, "42MB": 42e6, "1.5KiB": 1536, "1kB": 1000, "1 kb": 1000, "2k": 2000, "1Gi": 1 << 30, "512": 512,
			"4.1MB": 4_100_000, "1.1KiB": 1126, "1,024 B": 1024, "1EB": 1e18},
	} {
		for text, want := range accepted {
			if got, ok := unit.Parse([]byte(text)); !ok || got != want {
				t.Errorf("%s: got %v, %v; want %v", text, got, ok, want)
			}
		}
	}
	for unit, refused := range map[Unit][]string{
		Seconds: {"", "5", "1d", "1 s", "s", "1S", "9999999h"},
		Bytes:   {"", "KB", "-1KB", "1iB", "1KBB", "1xB", "1.2.3", "1ms", "1e3", "16EiB"},
	} {
		for _, text := range refused {
			if got, ok := unit.Parse([]byte(text)); ok {
				t.Errorf("%s is read as %v", text, got)
			}
		}
	}
}
