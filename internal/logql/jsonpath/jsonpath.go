// Package jsonpath follows the paths of the stage json, such as servers[0].name, through JSON text.
// Like package jsonwalk, it neither validates the text nor allocates.
package jsonpath

import (
	"errors"
	"regexp"
	"strconv"
	"sync"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// maxSteps limits the length of a path.
const maxSteps = 32

// Paths is a tree of paths into an object, so that one pass follows them all.
type Paths struct {
	ids      []int // of the paths that end here
	members  map[string]*Paths
	elements map[int]*Paths
}

// step matches .name, ["any key"] and [index].
var step = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:\.([\pL\pN_@$-]+)|\[("(?:\\.|[^"\\])*")\]|\[(\d{1,9})\])`)
})

// Add adds a path such as servers[0].headers["User-Agent"].
func (p *Paths) Add(path string, id int) error {
	errSyntax := errors.New(`write a path such as a.b, a[0] or a["any key"]`)
	if path == "" || path[0] != '[' {
		path = "." + path
	}
	for steps := 0; path != ""; steps++ {
		match := step().FindStringSubmatch(path)
		switch {
		case match == nil:
			return errSyntax
		case steps == maxSteps:
			return errors.New("a path may have at most 32 steps")
		case match[1] != "":
			p = child(&p.members, match[1])
		case match[2] != "":
			key, err := strconv.Unquote(match[2])
			if err != nil {
				return errSyntax
			}
			p = child(&p.members, key)
		default:
			index, _ := strconv.Atoi(match[3]) // nine digits fit
			p = child(&p.elements, index)
		}
		path = path[len(match[0]):]
	}
	p.ids = append(p.ids, id)
	return nil
}

func child[K comparable](children *map[K]*Paths, key K) *Paths {
	if *children == nil {
		*children = map[K]*Paths{}
	}
	if (*children)[key] == nil {
		(*children)[key] = &Paths{}
	}
	return (*children)[key]
}

// Walker holds the buffer of a walk. The zero value is ready, and serves one goroutine.
type Walker struct {
	scratch []byte // a key without its escapes
}

// Follow visits the values at which paths end, until visit returns false. Text is not empty.
func (w *Walker) Follow(text []byte, paths *Paths, visit func(id int, value []byte) bool) {
	w.follow(text, 0, paths, visit)
}

// follow walks the value at i, and returns its end. To stop, it returns the end of text.
func (w *Walker) follow(text []byte, i int, p *Paths, visit func(id int, value []byte) bool) int {
	if p == nil {
		return jsonwalk.SkipValue(text, i)
	}
	end := i
	for _, id := range p.ids {
		if end == i {
			end = jsonwalk.SkipValue(text, i)
		}
		if !visit(id, text[i:end]) {
			return len(text)
		}
	}
	switch {
	case text[i] == '{' && p.members != nil:
		return w.followMembers(text, i, p, visit)
	case text[i] == '[' && p.elements != nil:
		return w.followElements(text, i, p, visit)
	case end == i:
		return jsonwalk.SkipValue(text, i)
	}
	return end
}

func (w *Walker) followMembers(text []byte, i int, p *Paths, visit func(id int, value []byte) bool) int {
	for i++; ; {
		key, at, ok := jsonwalk.NextMember(text, i)
		if !ok {
			return at
		}
		w.scratch = w.scratch[:0]
		i = w.follow(text, at, p.members[string(jsonwalk.Unescaped(key, &w.scratch))], visit)
	}
}

func (w *Walker) followElements(text []byte, i int, p *Paths, visit func(id int, value []byte) bool) int {
	for index := 0; ; index++ {
		// i is at the opening bracket or at a comma.
		if i = skipSpace(text, i+1); i < len(text) && text[i] != ']' {
			i = skipSpace(text, w.follow(text, i, p.elements[index], visit))
		}
		if i >= len(text) || text[i] != ',' {
			return min(i+1, len(text))
		}
	}
}

func skipSpace(text []byte, i int) int { return len(text) - len(jsonwalk.Trim(text[i:])) }
