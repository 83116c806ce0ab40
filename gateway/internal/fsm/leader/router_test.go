package leader_test

import (
	"context"
	"errors"
	"testing"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
)

// forwardingLog passes Ask to a handler, as the log of a follower does.
type forwardingLog struct {
	consensus.Log

	handle consensus.Handler
	err    error
}

func (l forwardingLog) Ask(ctx context.Context, request []byte) ([]byte, error) {
	return l.handle(ctx, request), l.err
}

func echoHandler(name string) consensus.Handler {
	return func(_ context.Context, request []byte) []byte { return []byte(name + "(" + string(request) + ")") }
}

func newEchoRouter() leader.Router {
	return leader.Router{
		Routes: map[leader.Route]consensus.Handler{
			leader.RouteDay: echoHandler("day"), leader.RouteAdmin: echoHandler("admin"),
		},
		Platform: echoHandler("api"),
	}
}

// TestRouterKeepsTheBytesOfEarlierReleases spells the prefixes out, because nodes of different releases exchange them.
func TestRouterKeepsTheBytesOfEarlierReleases(t *testing.T) {
	t.Parallel()
	for request, want := range map[string]string{
		"\x00gongji day\x00110000x": "\x00gongji day\x00day(110000x)",
		"operators:{}":              "operators:admin({})",
		"\x01operators:":            "api(\x01operators:)",
		"":                          "api()",
	} {
		if got := newEchoRouter().Handle(t.Context(), []byte(request)); string(got) != want {
			t.Errorf("request %q: got %q, want %q", request, got, want)
		}
	}
}

func TestCallReturnsOnlyTheResponseOfItsRoute(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		log  forwardingLog
		want string
	}{
		"current leader": {forwardingLog{handle: newEchoRouter().Handle}, "admin(x)"},
		"older leader":   {forwardingLog{handle: echoHandler("api")}, ""},
		"no leader":      {forwardingLog{handle: newEchoRouter().Handle, err: consensus.ErrNoLeader}, ""},
	} {
		got, err := leader.RouteAdmin.Call(t.Context(), c.log, []byte("x"))
		if string(got) != c.want || !errors.Is(err, c.log.err) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, got, err, c.want, c.log.err)
		}
	}
}
