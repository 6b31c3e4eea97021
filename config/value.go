package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/machine"
)

// kind says how a setting's text is read and how its flag looks.
type kind int

const (
	kindText kind = iota
	kindBool
	kindInt
	kindPercent // a whole number, which may end in %
	kindBytes
	kindRate   // bytes per second
	kindMemory // bytes, a share of the machine's memory, or autoBudget
	kindDisk   // bytes, or a share of the data directory's volume
	kindDuration
	kindList
)

// render writes the setting's value as it stands in the file.
func (s setting) render(c *Config) string {
	switch v := s.field(c).(type) {
	case *string:
		return *v
	case *bool:
		return strconv.FormatBool(*v)
	case *int:
		if s.kind == kindBytes {
			return units.FormatSize(int64(*v))
		}
		return strconv.Itoa(*v)
	case *int64:
		return units.FormatSize(*v)
	case *time.Duration:
		return units.FormatDuration(*v)
	case *[]string:
		return strings.Join(*v, ",")
	default:
		return ""
	}
}

// assign parses text into the setting's field. The error says what to give instead.
func (s setting) assign(c *Config, text string) (err error) {
	if s.kind == kindMemory {
		return c.setBudget(text)
	}
	switch v := s.field(c).(type) {
	case *string:
		*v = text
	case *bool:
		*v, err = parseBool(text)
	case *int:
		var n int64
		n, err = s.parseNumber(c, text)
		*v = int(n)
	case *int64:
		*v, err = s.parseNumber(c, text)
	case *time.Duration:
		*v, err = units.ParseDuration(text)
	case *[]string:
		*v = parseList(text)
	}
	return err
}

func parseBool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "1", "yes", "on":
		return true, nil
	case "false", "f", "0", "no", "off":
		return false, nil
	}
	return false, errors.New("give true or false")
}

func parseList(text string) (list []string) {
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			list = append(list, part)
		}
	}
	return list
}

// parseNumber reads a count or a size. Settings are assigned in the order of their table, so c
// has its data directory already.
func (s setting) parseNumber(c *Config, text string) (int64, error) {
	switch s.kind {
	case kindBytes:
		return units.ParseSize(text)
	case kindRate:
		return units.ParseRate(text)
	case kindDisk:
		return parseShare(text, func() (int64, error) {
			size, _, err := machine.Volume(c.Node.DataDir)
			return size, err
		})
	case kindPercent:
		text = strings.TrimSuffix(strings.TrimSpace(text), "%")
	}
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil {
		return 0, errors.New("give a whole number")
	}
	return int64(n), nil
}

// parseShare reads a size, or a percentage of a total. That is rounded down to whole MiB, but not
// to 0, which stands for a default.
func parseShare(text string, total func() (int64, error)) (int64, error) {
	if !strings.Contains(text, "%") {
		n, err := units.ParseSize(text)
		if err != nil {
			return 0, fmt.Errorf("%w, or give a percentage such as 25%%", err)
		}
		return n, nil
	}
	percent, err := units.ParsePercent(text)
	if err != nil {
		return 0, err
	}
	bytes, err := total()
	if err != nil {
		return 0, fmt.Errorf("give a number of bytes instead: %w", err)
	}
	return max(int64(float64(bytes)*percent/100)>>20, 1) << 20, nil
}
