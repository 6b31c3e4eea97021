package table

import (
	"fmt"
	"slices"
)

// subject is what a doubt is about. One flag settles each, so only its first doubt is kept.
type subject int

const (
	aboutEncoding subject = iota
	aboutTitle
	aboutWidth
	aboutQuotes
	aboutTimeColumn
	aboutTimeFormat
	aboutNumbers
)

// doubts are the reasons why a table may be read wrongly.
type doubts struct {
	subjects []subject
	messages []string
}

func (d *doubts) add(about subject, format string, args ...any) {
	if !slices.Contains(d.subjects, about) {
		d.subjects = append(d.subjects, about)
		d.messages = append(d.messages, fmt.Sprintf(format, args...))
	}
}
