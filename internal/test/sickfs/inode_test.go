package sickfs

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestPowerLoss wants each loss to keep what was synced, and to take what its name says.
func TestPowerLoss(t *testing.T) {
	synced, unsynced := bytes.Repeat([]byte("s"), 5000), bytes.Repeat([]byte("u"), 20000)
	for _, loss := range Losses {
		var whole, holes, lostName, lostEarlierName int
		const rounds = 200
		for seed := range uint64(rounds) {
			file := &inode{}
			root := &inode{entries: map[string]*inode{}}
			root.link(link{"old": file})
			root.sync()
			file.write(write{0, synced})
			file.sync()
			file.write(write{len(synced), unsynced})
			root.link(link{"old": nil, "new": file})
			root.link(link{"later": &inode{}})

			root.losePower(loss, rand.New(rand.NewPCG(seed, 0)))

			hasOld, hasNew := root.entries["old"] != nil, root.entries["new"] != nil
			if hasOld == hasNew || !bytes.HasPrefix(file.data, synced) {
				t.Fatalf("%s, seed %d: the names are %v, and the file has %d bytes", loss, seed, root.entries, len(file.data))
			}
			tail := file.data[len(synced):]
			whole += count(bytes.Equal(tail, unsynced))
			holes += count(bytes.Contains(tail, []byte("\x00u")))
			lostName += count(hasOld)
			lostEarlierName += count(hasOld && root.entries["later"] != nil)
		}
		got := [4]bool{whole > 0, holes > 0, lostName > 0, lostEarlierName > 0}
		want := map[Loss][4]bool{
			LoseNothing: {true, false, false, false},
			LoseAll:     {false, false, true, false},
			LosePages:   {true, true, true, false},
			LoseSectors: {true, true, true, true},
		}[loss]
		if got != want {
			t.Errorf("%s: of %d files, %d are whole, %d have a hole, %d lose the rename, and %d of those keep a later change",
				loss, rounds, whole, holes, lostName, lostEarlierName)
		}
	}
}

func count(holds bool) int {
	if holds {
		return 1
	}
	return 0
}
