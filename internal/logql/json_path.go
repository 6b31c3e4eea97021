package logql

import (
	"errors"
	"regexp"
	"strconv"
	"sync"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// This file follows the paths of the stage json, such as servers[0].name, through JSON text.
// Like package jsonwalk, it neither validates the text nor allocates.

// maxPathSteps limits the length of a path.
const maxPathSteps = 32

// jsonPaths is a tree of paths into an object, so that one pass follows them all.
type jsonPaths struct {
	ids      []int // of the paths that end here
	members  map[string]*jsonPaths
	elements map[int]*jsonPaths
}

// pathStep matches .name, ["any key"] and [index].
var pathStep = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:\.([\pL\pN_@$-]+)|\[("(?:\\.|[^"\\])*")\]|\[(\d{1,9})\])`)
})

// Add adds a path such as servers[0].headers["User-Agent"].
func (p *jsonPaths) Add(path string, id int) error {
	errSyntax := errors.New(`write a path such as a.b, a[0] or a["any key"]`)
	if path == "" || path[0] != '[' {
		path = "." + path
	}
	for steps := 0; path != ""; steps++ {
		match := pathStep().FindStringSubmatch(path)
		switch {
		case match == nil:
			return errSyntax
		case steps == maxPathSteps:
			return errors.New("a path may have at most 32 steps")
		case match[1] != "":
			p = pathChild(&p.members, match[1])
		case match[2] != "":
			key, err := strconv.Unquote(match[2])
			if err != nil {
				return errSyntax
			}
			p = pathChild(&p.members, key)
		default:
			index, _ := strconv.Atoi(match[3]) // nine digits fit
			p = pathChild(&p.elements, index)
		}
		path = path[len(match[0]):]
	}
	p.ids = append(p.ids, id)
	return nil
}

func pathChild[K comparable](children *map[K]*jsonPaths, key K) *jsonPaths {
	if *children == nil {
		*children = map[K]*jsonPaths{}
	}
	if (*children)[key] == nil {
		(*children)[key] = &jsonPaths{}
	}
	return (*children)[key]
}

// pathWalker holds the buffer of a walk. The zero value is ready, and serves one goroutine.
type pathWalker struct {
	scratch []byte // a key without its escapes
}

// Follow visits the values at which paths end, until visit returns false. Text is not empty.
func (w *pathWalker) Follow(text []byte, paths *jsonPaths, visit func(id int, value []byte) bool) {
	w.follow(text, 0, paths, visit)
}

// follow walks the value at i, and returns its end. To stop, it returns the end of text.
func (w *pathWalker) follow(text []byte, i int, p *jsonPaths, visit func(id int, value []byte) bool) int {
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

func (w *pathWalker) followMembers(text []byte, i int, p *jsonPaths, visit func(id int, value []byte) bool) int {
	for i++; ; {
		key, at, ok := jsonwalk.NextMember(text, i)
		if !ok {
			return at
		}
		w.scratch = w.scratch[:0]
		i = w.follow(text, at, p.members[string(jsonwalk.Unescaped(key, &w.scratch))], visit)
	}
}

func (w *pathWalker) followElements(text []byte, i int, p *jsonPaths, visit func(id int, value []byte) bool) int {
	for index := 0; ; index++ {
		// i is at the opening bracket or at a comma.
		if i = skipJSONSpace(text, i+1); i < len(text) && text[i] != ']' {
			i = skipJSONSpace(text, w.follow(text, i, p.elements[index], visit))
		}
		if i >= len(text) || text[i] != ',' {
			return min(i+1, len(text))
		}
	}
}

func skipJSONSpace(text []byte, i int) int { return len(text) - len(jsonwalk.Trim(text[i:])) }
