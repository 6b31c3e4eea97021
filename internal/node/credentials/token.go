package credentials

import (
	"fmt"
	"io"
	"strings"

	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/storage"
)

// JoinToken is the join token that a node was given, as a text or in a file.
type JoinToken struct {
	Text string
	File string
	FS   storage.FS
}

// Read returns the token. One from a file lasts: it is good at this node for as long as the file
// has it, so nodes that are all started alike let each other in.
func (t JoinToken) Read() (token string, lasts bool, err error) {
	if t.File == "" {
		return t.Text, false, nil
	}
	token, err = readTokenFile(t.FS, t.File)
	return token, err == nil, err
}

func readTokenFile(fs storage.FS, path string) (string, error) {
	file, err := fs.Open(path)
	if err != nil {
		return "", fmt.Errorf("node: join_token_file: %w", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, 4*invite.TokenMax))
	if err != nil {
		return "", fmt.Errorf("node: join_token_file %s: %w", path, err)
	}
	token := strings.TrimSpace(string(textfile.Decode(text)))
	if _, err := invite.ReadToken(token); err != nil {
		return "", fmt.Errorf("node: join_token_file %s: %w", path, err)
	}
	return token, nil
}
