package access

import "fmt"

// minWriteRate catches a forgotten unit: at 5 bytes a second, one batch would block its user for days.
const minWriteRate = 1000

func checkWriteRate(bytesPerSecond int64) error {
	if bytesPerSecond != 0 && bytesPerSecond < minWriteRate {
		return fmt.Errorf("a write rate of %d bytes per second is too low: give at least 1KB, such as 5MB", bytesPerSecond)
	}
	return nil
}

func (u *User) setWriteRate(bytesPerSecond int64) error {
	if u.NoLogin && bytesPerSecond != 0 {
		return conflictf("%s cannot log in, and the members of a role do not inherit its limit: limit each of them", u.Name)
	}
	u.WriteRate = bytesPerSecond
	return nil
}
