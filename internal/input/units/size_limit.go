package units

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
)

// ParseDiskLimit reads the percentage of a table's size limit. It returns 0 for "off".
func ParseDiskLimit(text string) (int, error) {
	if strings.EqualFold(text, "off") {
		return 0, nil
	}
	// A fraction is refused, because 0.8% may be meant as 80%.
	percent, err := ParsePercent(text)
	if err != nil || percent != math.Trunc(percent) || percent == 100 {
		return 0, errors.New("give a whole percentage of the disk from 1% to 99%, such as 80%, or off")
	}
	return int(percent), nil
}

// ParseMinimumPeriod reads the period that a size limit never deletes.
func ParseMinimumPeriod(text string) (time.Duration, error) {
	if err := CheckPeriod(text, 0); err != nil {
		return 0, err
	}
	period, err := ParseDuration(text)
	if err != nil || period < time.Hour {
		return 0, errors.New("give a length of time of 1h or more, such as 3d or 12h")
	}
	return period, nil
}

// FormatKept writes a period for which rows are kept, rounded down to hours: 5h, 3d, 12d7h.
func FormatKept(d time.Duration) string {
	days, hours := int64(d/day), int64(d%day/time.Hour)
	switch {
	case days == 0:
		return fmt.Sprintf("%dh", hours)
	case hours == 0:
		return fmt.Sprintf("%dd", days)
	}
	return fmt.Sprintf("%dd%dh", days, hours)
}
