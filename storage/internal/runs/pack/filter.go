package pack

import (
	"math/bits"

	"github.com/dunlindb/dunlin/ring/token"
)

// A filter is a Bloom filter of tokens: a version byte, and then blocks of one cache line.
// All bits of a token lie in one block.
const (
	filterVersion      = 1
	filterBlock        = 64 // bytes
	filterBitsPerToken = 12 // with filterProbes, about 0.4 % of false positives
	filterProbes       = 7  // of 9 bits each, so that one 64-bit hash has them all
)

// AppendFilter appends a filter of partitions, given their tokens in any order. It takes
// 1.5 bytes a token.
func AppendFilter(dst []byte, tokens []token.Token) []byte {
	blocks := len(tokens)*filterBitsPerToken/(8*filterBlock) + 1
	dst = append(dst, filterVersion)
	start := len(dst)
	dst = append(dst, make([]byte, blocks*filterBlock)...)
	for _, t := range tokens {
		block, probes := locate(dst[start:], t)
		for range filterProbes {
			block[probes>>3%filterBlock] |= 1 << (probes & 7)
			probes >>= 9
		}
	}
	return dst
}

// MayContain reports whether a filter may have been given a token. A filter that cannot be
// read may contain anything, so that it hides no rows.
func MayContain(filter []byte, t token.Token) bool {
	if len(filter) <= filterBlock || len(filter)%filterBlock != 1 || filter[0] != filterVersion {
		return true
	}
	block, probes := locate(filter[1:], t)
	for range filterProbes {
		if block[probes>>3%filterBlock]&(1<<(probes&7)) == 0 {
			return false
		}
		probes >>= 9
	}
	return true
}

// locate returns a token's block, and the hash that chooses its bits. A token is a hash
// already, but those of one filter may come from a narrow range, so it is mixed again.
func locate(blocks []byte, t token.Token) (block *[filterBlock]byte, probes uint64) {
	hash := mix(t.Ordinal())
	n, _ := bits.Mul64(hash, uint64(len(blocks)/filterBlock))
	return (*[filterBlock]byte)(blocks[n*filterBlock:]), mix(hash)
}

// mix is one step of SplitMix64.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
