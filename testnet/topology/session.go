package topology

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gongji/gateway/usage"
)

// Session is the content of session.json: addresses, people and institutions, for programs that use the federation.
type Session struct {
	Kafka        []string        `json:"kafka"`
	Regions      []SessionRegion `json:"regions"`
	People       []Person        `json:"people"`
	Institutions []Institution   `json:"institutions"`
	Cores        []SessionCore   `json:"cores,omitempty"` // the regions' own core systems
	Demo         string          `json:"demo,omitempty"`  // the address of the demo page, if it is served

	Today   string    `json:"today,omitempty"`  // by the testnet's clock, in Beijing time
	Started time.Time `json:"started,omitzero"` // when a node last started, by the same clock
}

// SessionRegion is one region of a session.
type SessionRegion struct {
	Code  string        `json:"code"`
	Nodes []SessionNode `json:"nodes"`
	Rules Rules         `json:"rules"`
}

// SessionNode is one node of a session. PID is its process id, or 0 if all nodes share a process.
type SessionNode struct {
	ID    string `json:"id"`
	API   string `json:"api"`
	Admin string `json:"admin"`
	PID   int    `json:"pid"`
}

// NewSession describes the plan's federation. pid returns a node's process id, or 0.
func NewSession(plan Plan, pid func(node string) int) Session {
	s := Session{Kafka: plan.Brokers(), People: People()}
	for _, r := range Regions() {
		region := SessionRegion{Code: r.Code, Rules: r.Rules}
		for _, n := range plan.Nodes() {
			if n.Region == r.Code {
				region.Nodes = append(region.Nodes, SessionNode{ID: n.ID, API: n.APIURL(), Admin: n.AdminURL(), PID: pid(n.ID)})
			}
		}
		s.Regions = append(s.Regions, region)
		s.Institutions = append(s.Institutions, r.Institutions()...)
	}
	return s
}

// Write replaces the file in one step.
func (s Session) Write(path string) error { return writeJSON(path, s) }

// ReadSession reads the session of a data folder.
func ReadSession(dir string) (Session, error) {
	var s Session
	err := readJSON(Layout{dir}.Session(), &s)
	return s, err
}

// ReadLoadPairs reads the pairs of the load.
func ReadLoadPairs(dir string) ([]Pair, error) {
	var pairs []Pair
	err := readJSON(Layout{dir}.LoadPairs(), &pairs)
	return pairs, err
}

// Region returns the region of that code.
func (s Session) Region(code string) (SessionRegion, bool) {
	for _, r := range s.Regions {
		if r.Code == code {
			return r, true
		}
	}
	return SessionRegion{}, false
}

func readJSON(path string, v any) error {
	raw, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		return usage.Errorf("no testnet is running in this directory (start one, or specify its folder with --data): %w",
			err)
	}
	if err := json.Unmarshal(raw, v); err != nil {
		return fmt.Errorf("topology: %s: %w", path, err)
	}
	return nil
}
