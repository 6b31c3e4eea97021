package create

import (
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/segment"
)

const (
	// maxLayers is how many small layers a segment collects before the newest of them are merged.
	maxLayers = 16
	// crowdedLayers leaves room for the new layers of one backup.
	crowdedLayers = segment.MaxLayers - segment.Shares
)

// layersToMerge returns the layers of a segment that are not offered for reuse, and so come back merged.
// As in size-tiered compaction, a layer joins the merge only if the newer ones are together at least half
// as large, so a row is stored again a logarithmic number of times.
//
// Without segment.Options.Cut, all layers count as small. With it, a node cuts the merged rows into layers of
// 1/segment.Shares of the segment. So a layer of half that size is left alone, and a merge ends once it
// fills two layers.
func layersToMerge(layers []segment.Layer, chunks []backup.Chunk, cut bool) []int {
	sizes := layerSizes(layers, chunks)
	var total int64
	for _, size := range sizes {
		total += size
	}
	large, enough := int64(math.MaxInt64), int64(math.MaxInt64)
	if cut {
		large = total / (2 * segment.Shares)
		enough = 2 * total / segment.Shares
	}
	small := smallLayers(layers, sizes, large)
	if len(small) <= maxLayers {
		return nil
	}
	keep := maxLayers - 1
	var merged int64
	for _, i := range small[keep:] {
		merged += sizes[i]
	}
	for keep > 0 && sizes[small[keep-1]] <= 2*merged && merged < enough {
		keep--
		merged += sizes[small[keep]]
	}
	return small[keep:]
}

// layerSizes measures layers before compression where it can, as the node does that cuts them. By another
// measure, the node could return a merge in the same small layers each time.
func layerSizes(layers []segment.Layer, chunks []backup.Chunk) []int64 {
	described := !slices.ContainsFunc(layers, func(l segment.Layer) bool { return l.Content == nil })
	sizes := make([]int64, len(layers))
	for i := range layers {
		if !described {
			sizes[i] = chunks[i].Length
			continue
		}
		for _, g := range layers[i].Groups() {
			sizes[i] += int64(g.Bytes)
		}
	}
	return sizes
}

// smallLayers returns the layers below a size. Unless the segment is crowded, it leaves out those that a
// large layer of the same window follows: that one would get their rows, and be stored again.
func smallLayers(layers []segment.Layer, sizes []int64, large int64) (small []int) {
	inLarge := map[uint32]bool{} // windows
	for i, l := range slices.Backward(layers) {
		isCovered := slices.ContainsFunc(l.Groups(), func(g segment.Group) bool { return inLarge[g.Window] })
		switch {
		case sizes[i] >= large:
			for _, g := range l.Groups() {
				inLarge[g.Window] = true
			}
		case !isCovered || len(layers) > crowdedLayers:
			small = append(small, i)
		}
	}
	slices.Reverse(small)
	return small
}
