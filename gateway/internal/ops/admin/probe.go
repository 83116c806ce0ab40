package admin

// This file tries the core system and the operators' file, for the status and for a check before a node's start.

import (
	"context"
	"time"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
)

// probeTimeout lets one attempt of an adapter end, and keeps a status from hanging with the core system.
const probeTimeout = 6 * time.Second

// ProbeCore finds out whether a core system can take money. One that is not an adapters.Prober is asked for a hold
// that was never placed, which changes nothing. The optional check is the node's own condition for using it.
func ProbeCore(
	ctx context.Context, c config.Adapter, core adapters.Core, check func(context.Context) error,
) admin.Core {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var err error
	if prober, ok := core.(adapters.Prober); ok {
		err = prober.Probe(ctx)
	} else {
		_, err = core.Status(ctx, "gongji-probe")
	}
	if err == nil && c.Kind == config.AdapterREST && !c.REST.NativeHolds {
		// Only the database of the holds has answered so far. No area has this number, and a refusal is an answer.
		_, err = core.Person(ctx, adapters.Person{IDType: "01", Number: "000000190001010000", Name: "测试"})
		if adapters.ReasonOf(err) != "" {
			err = nil
		}
	}
	if err == nil && check != nil {
		err = check(ctx)
	}
	if err != nil {
		return admin.Core{Kind: c.Kind, State: admin.CoreAway, Cause: err.Error()}
	}
	return admin.Core{Kind: c.Kind, State: admin.CoreAnswers}
}

// describeCore calls a core system only when asked to: programs poll the status, and must not load it or wait for it.
func (s *Server) describeCore(ctx context.Context, thorough bool) admin.Core {
	switch {
	case thorough:
		return s.CheckHealth(ctx)
	case s.Exchange.Core == nil:
		return admin.Core{Kind: config.AdapterEmbedded, State: admin.CoreAnswers}
	}
	return admin.Core{Kind: s.Config.Adapter.Kind}
}

// ReadOfficers reads the operators' file as a node does at its start.
func ReadOfficers(c config.Config, suite crypto.Suite) ([]admin.Enrollment, error) {
	return (&Server{Deps: Deps{Config: c, Suite: suite}}).readOfficers()
}
