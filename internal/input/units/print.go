package units

import (
	"fmt"
	"strings"
)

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

// List joins names with commas. It only counts those after the first most.
func List(names []string, most int) string {
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// ShortID is the start of a node's id, as "dunlin status" shows it and commands accept it.
func ShortID(id string) string { return id[:min(8, len(id))] }
