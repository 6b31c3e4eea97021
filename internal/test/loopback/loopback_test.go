package loopback

import "testing"

// Without reservations, about 14 of so many random blocks would be given out twice.
func TestNoBlockIsGivenOutTwice(t *testing.T) {
	given := map[string]bool{}
	for range 800 {
		for _, host := range Hosts(t, 2) {
			if given[host] {
				t.Fatalf("%s is given out twice", host)
			}
			given[host] = true
		}
	}
}

func TestAReservationEndsWithItsTest(t *testing.T) {
	const host = "127.0.76.1"
	for range 2 { // the second would wait for ever
		t.Run("holder", func(t *testing.T) {
			Reserve(t, host)
			if tryReserve(t, host) {
				t.Error("a reserved address is free")
			}
		})
	}
}
