//go:build integration && linux

package runbook_test

// This file follows the five guides on one federation. The files story*_test.go have one guide each.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/topology"
)

// TestGuidesInEnglish runs every command of the guides in a terminal, with the default configuration, on
// Apache Kafka and PostgreSQL. Each line of output that a guide shows must be printed. The payer's balance in the core
// system must then agree with what the platforms were told, also after a change of the leaders. The first payment
// takes at most pilotCommandsMax commands.
func TestGuidesInEnglish(t *testing.T) { followGuides(t, "en_US.UTF-8", "") }

// TestGuidesInChinese does the same with the Chinese pages and a Chinese terminal.
func TestGuidesInChinese(t *testing.T) { followGuides(t, "zh_CN.UTF-8", ".zh-CN") }

// centerCall is followed by the path and the body of a request of the provincial center.
const centerCall = "gateway platforms call --url https://sh1.example:18000 --key center POST "

// story is the federation of the guides.
type story struct {
	*country

	locale, suffix string
	guide          *guide
	database       map[*province]*database
	center         *machine  // of the provincial center's vendor
	paidOn         time.Time // the day of all payments, in Beijing
	commands       int       // of gateway, that all people have typed
}

// database is a region's core system.
type database struct {
	folder string
	server *pgtest.Server
}

func followGuides(t *testing.T, locale, suffix string) {
	t.Helper()
	if !isolate(t) {
		return
	}
	s := newStory(t, locale, suffix)
	s.followPilot()
	s.followHospital()
	// The databases have the real clock, so the guides that advance the test's clock come last.
	s.followRestoreGuide()
	s.followDay()
	s.followClearing()

	s.payAfterLeaderChange()
	s.checkBalance(s.bj)
}

// payAfterLeaderChange gives both regions another leader, and settles one more bill of 1.00.
func (s *story) payAfterLeaderChange() {
	for r, suffix := range map[*province]string{s.bj: ".example", s.sh: ""} {
		next := r.nodes[1].name + suffix
		if strings.Contains(s.status(r, "ok +leader"), "leader: "+next) {
			next = r.nodes[2].name + suffix
		}
		s.handOver(r, next)
	}
	s.center.write("last.json", fill(s.t, s.newBill(s.sh, s.bj, "1.00"), `"confirm":"auto",`, ""))
	s.center.retry(centerCall + `/v1/payments/settle last.json | grep '"result":"paid"'`)
	s.bj.paid += 1_00
}

func newStory(t *testing.T, locale, suffix string) *story {
	t.Helper()
	s := &story{country: newEmptyCountry(t), locale: locale, suffix: suffix, database: map[*province]*database{}}
	s.bj.payer = person{"110105198506140019", "刘洋", s.bj.code}
	s.bj.child = person{"310101195803120020", "张桂兰", s.sh.code}
	s.startKafka()
	return s
}

func (s *story) open(name string) {
	s.t.Logf("%s: %s", time.Now().Format(time.TimeOnly), name)
	s.guide = readGuide(s.t, name+s.suffix+".md")
}

// awaitLastingDay waits for midnight if the story's payments and its delayed refund could otherwise fall on two days.
func (s *story) awaitLastingDay() {
	now := time.Now().In(topology.Beijing())
	next := time.Date(now.Year(), now.Month(), now.Day()+1, 0, 0, 0, 0, topology.Beijing())
	if left := next.Sub(now); left < refundDelay+10*time.Minute {
		<-time.After(left)
	}
	s.paidOn = time.Now().In(topology.Beijing())
}

var gatewayCommand = regexp.MustCompile(`\bgateway [a-z]`)

// step is one run of an example.
type step struct {
	on           *machine
	words        string    // find the example
	region       *province // replaces Beijing in the example
	fill         []string  // pairs of the example's text and its replacement
	fingerprints []string  // are typed at the prompts
	fails        bool      // The command exits with another status than 0.
	until        string    // The command is repeated until it prints this pattern and the guide's lines.
}

// do runs an example, compares its output with the guide's, and returns it.
func (s *story) do(x step) string {
	s.t.Helper()
	e := s.guide.take(x.words)
	script := strings.ReplaceAll(fill(s.t, e.code, x.fill...), "/backup", s.path("backup"))
	if x.region != nil {
		script = x.region.localize(script)
	}
	s.commands += len(gatewayCommand.FindAllString(script, -1))
	var out string
	try := func() error {
		var err error
		out, err = x.on.converse(s.locale, script, x.fingerprints)
		switch {
		case err != nil && !x.fails:
			return err
		case err == nil && x.fails:
			return fmt.Errorf("%s has succeeded:\n%s", script, out)
		case !regexp.MustCompile(x.until).MatchString(out):
			return fmt.Errorf("%s has printed no %s:\n%s", script, x.until, out)
		}
		return e.compare(s.nameAsInGuide(x.on, out))
	}
	if x.until != "" {
		await(s.t, s.guide.path, try)
	} else if err := try(); err != nil {
		s.t.Fatalf("%s: %v", s.guide.path, err)
	}
	return out
}

// nameAsInGuide replaces the test's temporary folders by those of the guides.
func (s *story) nameAsInGuide(m *machine, out string) string {
	home := "~"
	if m.isServer {
		home = "/etc/gongji"
	}
	return strings.NewReplacer(m.dir, home, s.path("backup"), "/backup", s.path("safe"), "/media/usb").Replace(out)
}

// doByTwo runs an example that needs an approval, and then the guide's example of the approval. It returns what each
// person has seen.
func (s *story) doByTwo(x step, second *machine) (string, string) {
	s.t.Helper()
	x.fails = true
	out := s.do(x)
	return out, s.do(step{on: second, words: "acts approve", fill: []string{
		"ACT", find(s.t, `acts approve (\S+)`, out), "DIGEST", find(s.t, `--digest (\w+)`, out),
	}})
}

func (s *story) startDatabase(r *province) {
	d := s.database[r]
	var err error
	d.server, err = pgtest.Start(s.t.Context(), d.folder, "fsync=on")
	must(s.t, err)
}

func (s *story) stopDatabase(r *province) {
	if d := s.database[r]; d.server != nil {
		must(s.t, d.server.Stop())
		d.server = nil
	}
}

// queryBeijing runs the guide's next query, as the administrator of Beijing's database.
func (s *story) queryBeijing() {
	s.do(step{on: s.bj.nodes[0], words: "psql", fill: []string{"psql", "psql -d '" + s.bj.core.Postgres + "'"}})
}

// advanceTo moves the clock to nine in the morning of a later day.
func (s *story) advanceTo(year int, month time.Month, day int) {
	s.advance(time.Date(year, month, day, 9, 0, 0, 0, topology.Beijing()).Sub(s.now()).Truncate(time.Second))
}

// switchToTestClock restarts all nodes, so that the test can advance their clock.
func (s *story) switchToTestClock() {
	s.useTestClock()
	for _, n := range slices.Concat(s.bj.nodes, s.sh.nodes) {
		n.stop()
		n.start()
	}
	s.advance(0)
	s.awaitLinks()
}
