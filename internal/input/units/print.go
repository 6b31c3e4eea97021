package units

import "fmt"

// Bytes writes a size for people, rounded to a tenth of a binary unit. FormatSize is exact.
func Bytes(n uint64) string {
	names := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	value, unit := float64(n), 0
	for value >= 1024 && unit < len(names)-1 {
		value, unit = value/1024, unit+1
	}
	if unit == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", value, names[unit])
}

// Count writes a number with its noun: one if the number is 1, and many otherwise.
func Count[N int | int64](n N, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// ShortID is the start of a node's id, as "dunlin status" shows it and commands accept it.
func ShortID(id string) string { return id[:min(8, len(id))] }
