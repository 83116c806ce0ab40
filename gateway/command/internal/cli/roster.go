package cli

// This file lets a profile follow the members of its region. Their addresses have a file of their own, because release
// 0.6.0 rejects unknown keys in a profile.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/support/textfile"
)

// rosterMax limits the addresses of a profile. A region has at most 15 members.
const rosterMax = 32

// roster is what a profile has learned about its region.
type roster struct {
	admin.Roster

	Admin string `json:"admin"`          // of the profile; if the user edits that, the roster is discarded
	Left  bool   `json:"left,omitempty"` // Admin no longer belongs to the region
}

func trimAddress(address string) string { return strings.TrimSuffix(address, "/") }

func isHTTPS(address string) bool { return strings.HasPrefix(address, "https://") }

// listNodes returns at least one address. The profile's own comes first, and may be that of a reverse proxy.
func (k roster) listNodes() []string {
	others := slices.DeleteFunc(slices.Clone(k.Nodes), func(n string) bool { return n == k.Admin || !isHTTPS(n) })
	if k.Left && len(others) > 0 {
		return others
	}
	return append([]string{k.Admin}, others...)
}

func (p *Program) rosterPath(profile string) string {
	return filepath.Join(filepath.Dir(p.ProfilePath()), profile+".nodes")
}

// readRoster ignores a file that is corrupted or not private. The next response replaces it.
func (p *Program) readRoster(profile, address string) roster {
	text, _ := textfile.ReadPrivate(p.rosterPath(profile), ProfileFileMax)
	var k roster
	if json.Unmarshal(text, &k) != nil || !isSameNode(k.Admin, address) {
		return roster{Admin: trimAddress(address)}
	}
	return k
}

func (p *Program) writeRoster(profile string, k roster) error {
	text, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return ReplaceFile(p.rosterPath(profile), text, 0o600)
}

// RememberNodes tells the profile that has the admin URL address about its region, before any node has responded.
func (p *Program) RememberNodes(profile, address, region string, nodes []string) error {
	return p.writeRoster(profile, roster{Roster: admin.Roster{Region: region, Nodes: nodes}, Admin: trimAddress(address)})
}

// learnRoster stores the members that a node has reported. Entirely new nodes replace the known ones only after a
// recovery, or if no known one responds, so a look at a restored copy does not redirect later commands.
func (t *route) learnRoster(ctx context.Context, from Remote, header string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, next := t.known, roster{Admin: t.known.Admin}
	if !t.follows || header == t.header || json.Unmarshal([]byte(header), &next.Roster) != nil {
		return
	}
	t.header = header
	isNew := !slices.ContainsFunc(old.listNodes(), func(n string) bool {
		return isSameNode(n, from.Admin) || slices.Contains(next.Nodes, n)
	})
	isRecovered := old.Region != "" && next.Generation > old.Generation
	if isNew && !isRecovered && from.findRegion(ctx, old.listNodes()...) != "" {
		return
	}
	if !isNew && slices.Contains(next.Nodes, "") { // The node has not heard from every member yet.
		next.Nodes = append(next.Nodes, old.Nodes...)
	}
	next.Nodes = slices.Compact(slices.Sorted(slices.Values(next.Nodes[:min(len(next.Nodes), rosterMax)])))
	next.Nodes = slices.DeleteFunc(next.Nodes, func(n string) bool { return !isHTTPS(n) })
	next.Left = !slices.Contains(next.Nodes, old.Admin) && (isNew || old.Left || slices.Contains(old.Nodes, old.Admin))
	if slices.Equal(next.Nodes, old.Nodes) && next.Region == old.Region && next.Generation == old.Generation {
		return
	}
	t.known = next
	if t.p.writeRoster(from.Profile, next) == nil && isNew { // A read-only profile keeps working with its own address.
		t.p.Warn("The profile %s now uses these nodes: %s\n", from.Profile, DropControls(strings.Join(next.Nodes, " ")))
	}
}

// askRegion returns the region of the node at r.Admin. It sends neither a session nor a client certificate.
func (r Remote) askRegion(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	stranger := Remote{Admin: r.Admin, CA: r.CA, AllowPlaintext: r.AllowPlaintext, now: r.now}
	response, err := stranger.sendRequest(ctx, Call{Method: http.MethodPost, Path: challengesPath}, "")
	if err != nil {
		return "", err
	}
	var named struct {
		Region string `json:"region"` // of a challenge
		Origin string `json:"origin"` // of a rejection
	}
	_ = json.NewDecoder(io.LimitReader(response.Body, problemMax)).Decode(&named) // Another server names no region.
	return cmp.Or(named.Region, named.Origin), response.Body.Close()
}

// findRegion returns the region of the first node that names one.
func (r Remote) findRegion(ctx context.Context, addresses ...string) string {
	for _, r.Admin = range addresses {
		if region, _ := r.askRegion(ctx); region != "" {
			return region
		}
	}
	return ""
}

// checkNode returns nil if a node may receive the profile's credentials. The profile's CA must have certified it. It
// must also name the same region, because regions can share a CA. If it names another, the error is ErrUsage.
func (t *route) checkNode(ctx context.Context, at Remote) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.follows || isSameNode(at.Admin, t.known.Admin) || at.Admin == t.checked {
		return nil
	}
	region, err := at.askRegion(ctx)
	if err != nil {
		return err
	}
	if region == "" {
		return Errorf("%s does not respond as a running node: check the address, or wait until the node has started",
			at.Admin)
	}
	own := t.known.Region
	if own == "" {
		own = cmp.Or(at.findRegion(ctx, t.known.Admin), region)
	}
	if region != own {
		return UsageErrorf("%s belongs to region %q, but profile %q is for region %q: choose another node or profile",
			at.Admin, region, at.Profile, own)
	}
	t.checked = at.Admin
	return nil
}

// matchProfile returns the user's usual profile if --admin names a node of its region. A command that has its own
// session and works without a profile gets none, so it never acts as another person.
func (p *Program) matchProfile(ctx context.Context, r *Remote, logsIn bool) Connection {
	alone := *r
	alone.CA, alone.Session = cmp.Or(r.CA, p.Getenv(EnvCA)), cmp.Or(r.Session, p.Getenv(EnvSession))
	hasSession, needsCA := logsIn || alone.Session != "" || alone.ReadToken() != "", isHTTPS(r.Admin) && alone.CA == ""
	name, isSet := p.lookupEnv(EnvProfile)
	if r.Admin == "" || isSet && name == "" || hasSession && !needsCA {
		return Connection{}
	}
	with := Remote{Admin: r.Admin, Profile: name, now: r.now}
	profile, err := p.LoadProfileFor(&with, r.Admin, "--admin")
	if err != nil || profile.Admin == "" || hasSession && alone.findRegion(ctx, r.Admin) != "" {
		return Connection{}
	}
	with.CA = profile.CA
	// An unreachable node may still be starting. It is checked again before it receives anything.
	err = p.newRoute(with, profile).checkNode(ctx, with)
	if err != nil && (!needsCA || errors.Is(err, ErrUsage) || IsUncertified(err)) {
		return Connection{}
	}
	r.Profile, r.isMatched = with.Profile, true
	return profile
}
