package client

import (
	"testing"
	"time"
)

// TestClientsWithoutRandDiffer: ids of two clients must not collide, or one event would replace another.
func TestClientsWithoutRandDiffer(t *testing.T) {
	now := time.Now()
	var ids [2]string
	for i := range ids {
		c, err := New(DefaultConfig())
		if err != nil {
			t.Fatal(err)
		}
		ids[i] = c.ids.Next(now).String()
	}
	if ids[0] == ids[1] {
		t.Errorf("both clients made the id %s", ids[0])
	}
}
