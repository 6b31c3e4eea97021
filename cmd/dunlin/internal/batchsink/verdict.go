package batchsink

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/client"
)

const exitCodeMax = 255

// CheckCodes refuses an exit code that already has another meaning.
func (c *Config) CheckCodes() error {
	for _, code := range slices.Concat(c.RetryCodes, c.ParkCodes) {
		switch {
		case code < 1, code > exitCodeMax, code == exitCannotRun, code == exitNotFound:
			return fmt.Errorf("exit code %d cannot be a verdict: give 1 to %d, apart from %d and %d, which mean that the command cannot run",
				code, exitCodeMax, exitCannotRun, exitNotFound)
		case slices.Contains(c.RetryCodes, code) && slices.Contains(c.ParkCodes, code):
			return fmt.Errorf("exit code %d is in --retry-code and in --park-code: give it one meaning", code)
		}
	}
	return nil
}

func (c *Config) addVerdict(failure error, code int) error {
	switch {
	case slices.Contains(c.RetryCodes, code):
		return fmt.Errorf("%w: %w", client.ErrRetryLater, failure)
	case slices.Contains(c.ParkCodes, code):
		return fmt.Errorf("%w: %w", client.ErrPark, failure)
	}
	return failure
}
