package access

import "strings"

// tree is a radix tree of prefixes, of which none begins with another. To look into it costs
// little more with thousands of them than with one.
type tree struct {
	common string // what all begin with
	next   string // the bytes that follow it, one for each branch
	below  []tree // the rest of each; nil: common is a prefix
}

// treeOf makes the tree of one or more prefixes, which are in order. It leaves out their first done bytes.
func treeOf(prefixes []string, done int) tree {
	first, last, end := prefixes[0], prefixes[len(prefixes)-1], done
	for end < len(first) && first[end] == last[end] {
		end++
	}
	t := tree{common: first[done:end]}
	for len(prefixes) > 0 && first != last {
		b, n := prefixes[0][end:end+1], 1
		for n < len(prefixes) && prefixes[n][end] == b[0] {
			n++
		}
		t.next, t.below = t.next+b, append(t.below, treeOf(prefixes[:n], end+1))
		prefixes = prefixes[n:]
	}
	return t
}

// covers reports whether a name begins with one of the prefixes.
func (t *tree) covers(name string) bool {
	for t.common == "" || strings.HasPrefix(name, t.common) {
		if name = name[len(t.common):]; t.below == nil || name == "" {
			return t.below == nil
		}
		at := strings.IndexByte(t.next, name[0])
		if at < 0 {
			break
		}
		t, name = &t.below[at], name[1:]
	}
	return false
}
