package cli

// This file has the commands gateway logout and whoami, and the file with a session's token.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/textfile"
)

// TokenFile returns where the token of the session is kept: the file of --session, or one in the user's own folder that
// nobody else can read.
func (r Remote) TokenFile() (string, error) {
	if r.Session != "" {
		return r.Session, nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", Errorf("cannot find a folder for the session file (set one with --session): %w", err)
	}
	name := sha256.Sum256([]byte(strings.TrimSuffix(r.Admin, "/"))) // only for a file name
	return filepath.Join(dir, "gongji", "session-"+hex.EncodeToString(name[:8])), nil
}

// ReadToken returns the token of the session, or "" if there is none.
func (r Remote) ReadToken() string {
	path, err := r.TokenFile()
	if err != nil {
		return ""
	}
	data, err := textfile.Read(path, textfile.SmallMax)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}

// Logout is the command gateway logout.
type Logout struct{ RemoteFlags }

// Run ends the session, and removes its token in any case.
func (l *Logout) Run(ctx context.Context, p *Program) error {
	l.Remote.profileLogin = nil
	_, err := l.Remote.DoJSON(ctx, p, http.MethodDelete, sessionsPath, nil)
	if path, none := l.Remote.TokenFile(); none == nil {
		if gone := os.Remove(path); gone != nil && !errors.Is(gone, os.ErrNotExist) {
			err = errors.Join(err, gone)
		}
	}
	return err
}

// Whoami is the command gateway whoami.
type Whoami struct{ RemoteList }

// Run prints whose session it is.
func (w *Whoami) Run(ctx context.Context, p *Program) error {
	if w.WantsJSON() {
		return w.Remote.CopyAnswer(ctx, p, "/admin/v1/whoami")
	}
	who, err := GetAnswer[admin.Caller](ctx, p, w.Remote, "/admin/v1/whoami")
	if err != nil {
		return err
	}
	if who.Operator == "" {
		return p.Print("no login is needed: this node runs without operators (region %s, node %s) / "+
			"本节点未启用操作员，无需登录\n", who.Region, who.Node)
	}
	return p.Print("%s, %s of region %s, at %s\n", who.Operator, who.Role, who.Region, who.Node)
}
