package serve

import (
	"testing"
	"time"
)

func TestWidthsOfEventWindows(t *testing.T) {
	for width, valid := range map[time.Duration]bool{
		0: true, time.Hour: true, 36 * time.Hour: true, 168 * time.Hour: true,
		-time.Hour: false, 30 * time.Minute: false, 90 * time.Minute: false, 169 * time.Hour: false,
	} {
		if err := checkEventsWindow(width); (err == nil) != valid {
			t.Errorf("%s: valid is %t, and the error %v", width, valid, err)
		}
	}
}
