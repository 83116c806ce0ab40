//go:build integration || race

package host_test

// This file has a province on this machine, made by the commands of the manual: real files, sockets and TLS.

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"go.uber.org/goleak"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/internal/simtest/oldregion"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/node/host"
	"gongji/internal/freeport"
)

func TestMain(m *testing.M) {
	// The regions' names lead to this machine, and no question about them leaves the process.
	net.DefaultResolver.PreferGo, net.DefaultResolver.Dial = true, dialNameServer
	if os.Setenv("NO_PROXY", "*") != nil {
		os.Exit(1)
	}
	if len(os.Args) > 1 && os.Args[1] == "host" {
		os.Exit(serveAsChild())
	}
	if len(os.Args) > 1 && os.Args[1] == "spin" {
		os.Exit(spin())
	}
	goleak.VerifyTestMain(m)
}

// dialNameServer returns a stream of DNS on which every name is 127.0.0.1.
func dialNameServer(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		defer func() { _ = far.Close() }()
		query := make([]byte, 1024)
		if _, err := far.Read(query); err != nil {
			return
		}
		const head = 2 + 12 // length and header
		answer := query[:head+slices.Index(query[head:], 0)+5]
		copy(answer[4:], "\x85\x80\x00\x01\x00\x00\x00\x00\x00\x00")
		if answer[len(answer)-3] == 1 { // type A
			answer[9] = 1
			answer = append(answer, "\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x01\x00\x04\x7f\x00\x00\x01"...)
		}
		binary.BigEndian.PutUint16(answer, uint16(len(answer)-2))
		_, _ = far.Write(answer)
	}()
	return near, nil
}

const machines = 3

// Ports of a machine, from its first.
const (
	apiPort = iota
	adminPort
	peerPort
	monitorPort
)

type province struct {
	t    testing.TB
	dir  string // @ in a command line
	base int
	keys map[string]crypto.Private // by the region's code and the platform's name
	log  *os.File

	broker brokerCounts
}

func newFolder(t testing.TB) *province {
	p := &province{t: t, dir: t.TempDir(), base: freeport.Base(t), keys: map[string]crypto.Private{}}
	var err error
	p.log, err = os.OpenFile(p.path("log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	p.check(err)
	t.Cleanup(func() {
		if p.check(p.log.Close()); t.Failed() {
			text := p.read("log")
			t.Log(text[max(0, len(text)-8000):])
		}
	})
	for m := range machines {
		p.check(os.Mkdir(p.path(fmt.Sprint("m", m)), 0o700))
	}
	return p
}

// newProvince makes regions that are members of a federation, and hosts none yet. admit are flags of office admit.
func newProvince(t testing.TB, codes []string, families int, admit string) *province {
	p := newFolder(t)
	broker, err := kfake.NewCluster(kfake.Ports(p.base+92), kfake.ListenFn(p.broker.listen))
	p.check(err)
	t.Cleanup(broker.Close)
	broker.Control(p.broker.countRequest)
	const authority = " --office @office --keys @authority --kek-file @authority.kek"
	var roots []string
	for _, who := range []string{"chen", "lin"} {
		said := p.must("office key --keys @%[1]s.ring --kek-file @%[1]s.kek --out @%[1]s.root", who)
		roots = append(roots, regexp.MustCompile(`([0-9a-f]{8}-){3}[0-9a-f]{8}`).FindString(said))
		p.write(who+".wrap", "the synthetic passphrase of a folder")
		p.write(who+".word", "the synthetic passphrase of a login")
		p.must("operators enroll %s --out @%s.card", nameFactors(who), who)
	}
	p.must("office init --name Trial --roots @chen.root,@lin.root --fingerprint %s", strings.Join(roots, ",")+authority)
	for _, code := range codes {
		p.initRegion(code, families)
		p.must("office admit @%s/request.json --region %[1]s %s", code, admit+authority)
	}
	for _, who := range []string{"chen", "lin"} {
		p.must("office sign --office @office --keys @%[1]s.ring --kek-file @%[1]s.kek", who)
	}
	p.must("office publish --office @office --brokers 127.0.0.1:%d --create-topic", p.base+92)
	for _, code := range codes {
		oldregion.Join(t, p.dir, code, "chen.card", "lin.card")
	}
	return p
}

func nameFactors(who string) string {
	return fmt.Sprintf("--name %s --key @%[1]s --key-passphrase-file @%[1]s.wrap --passphrase-file @%[1]s.word", who)
}

// initRegion gives nodes and platform the same ids in every region, so that no id keeps regions apart.
func (p *province) initRegion(code string, families int) {
	settings := fmt.Sprintf("kafka: {brokers: ['127.0.0.1:%d'], create_topics: true}\n", p.base+92) +
		"tuning: {memtable_bytes: 16777216, cache_bytes: 33554432, resident_mib: 256, segment_bytes: 16777216}\n" +
		"adapter: {kind: embedded, people_file: people.json}\nrules_file: rules.yaml\nplatforms:"
	for id, rights := range map[string]string{"hospital": "[payments], institutions: [all]", "app": "[grants]"} {
		key, err := emm.New().Generate()
		p.check(err)
		p.keys[code+id] = key
		settings += fmt.Sprintf("\n  - {key_id: %s, platform: %[1]s, public: %q, roles: %s}",
			id, base64.StdEncoding.EncodeToString(key.Public()), rights)
	}
	var list config.People
	for i := range 2 * families {
		who, balance := newPerson(code, i), []string{"50000.00", "0.00"}[i%2]
		list.People = append(list.People, config.Person{
			IDNumber: who.IDNumber, Name: who.Name, Scheme: []string{"310", "390"}[i%2], Status: "1",
			Balance: balance, YearOpening: balance,
		})
	}
	people, err := json.Marshal(list)
	p.check(err)
	oldregion.Region{
		Dir: p.dir, Code: code, Nodes: []string{"m0", "m1", "m2"}, Host: code + ".gw.test", Port: p.base,
		SharedCA: "province", Settings: settings, Run: func(line string) string { return p.must("%s", line) },
		Files: map[string]string{
			"people.json": string(people),
			"rules.yaml":  strings.Replace(p.must("rules show 310000"), `"310000"`, `"`+code+`"`, 1),
		},
	}.Create(p.t)
	p.must("region cert @%s hospital --platform --out @%[1]s/hospital", code)
}

// newPerson returns a payer for an even number, and that payer's child for the next.
func newPerson(code string, n int) client.Person {
	return client.Person{
		IDType: client.IDTypeResident, IDNumber: regiontest.IdentityNumber(code, n), Name: "欧阳甲", Region: code,
	}
}

func (p *province) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *province) path(name string) string { return filepath.Join(p.dir, name) }

func (p *province) read(name string) string {
	text, err := os.ReadFile(p.path(name))
	p.check(err)
	return string(text)
}

func (p *province) write(name, text string) {
	p.check(os.MkdirAll(filepath.Dir(p.path(name)), 0o700))
	p.check(os.WriteFile(p.path("next"), []byte(text), 0o600))
	p.check(os.Rename(p.path("next"), p.path(name)))
}

func (p *province) splitLine(line string) []string {
	return strings.Fields(strings.ReplaceAll(line, "@", p.dir+"/"))
}

func (p *province) typeLine(ctx context.Context, line string) (string, error) {
	var out strings.Builder
	program := command.Program{
		Stdout: &out, Stderr: &out, Host: func(ctx context.Context, c config.Host) error { return host.Run(ctx, c, p.log) },
	}
	err := program.Run(ctx, p.splitLine(line))
	return out.String(), err
}

func (p *province) must(format string, args ...any) string {
	p.t.Helper()
	line := fmt.Sprintf(format, args...)
	said, err := p.typeLine(p.t.Context(), line)
	if err != nil {
		p.t.Fatalf("%s: %v: %s", line, err, said)
	}
	return said
}

// until waits until look returns true; its text says what it saw.
func (p *province) until(what string, look func() (string, bool)) {
	p.t.Helper()
	for end, ticks := time.Now().Add(2*time.Minute), time.Tick(100*time.Millisecond); ; <-ticks {
		seen, ok := look()
		if ok {
			return
		}
		if time.Now().After(end) {
			p.t.Fatalf("waited in vain for %s: %s", what, seen)
		}
	}
}

// awaitAnswer types a line again until it says a text, since any command may meet a change of leader.
func (p *province) awaitAnswer(line, want string) {
	p.t.Helper()
	p.until(want, func() (string, bool) {
		said, err := p.typeLine(p.t.Context(), line)
		said += fmt.Sprint(err)
		return said, strings.Contains(said, want)
	})
}

func (p *province) socketOf(m, port int) string { return fmt.Sprint("127.0.0.1:", p.base+10*m+port) }

func (p *province) urlOf(code string, m, port int) string {
	return fmt.Sprint("https://", code, ".gw.test:", p.base+10*m+port)
}

func (p *province) hostLine(m int) string {
	return fmt.Sprintf("host --dir @m%d --listen %s,%s,%s --monitor %s", m,
		p.socketOf(m, apiPort), p.socketOf(m, adminPort), p.socketOf(m, peerPort), p.socketOf(m, monitorPort))
}

// startHost returns what stops it.
func (p *province) startHost(m int) func() {
	ctx, cancel := context.WithCancel(p.t.Context())
	var work sync.WaitGroup
	work.Go(func() {
		if _, err := p.typeLine(ctx, p.hostLine(m)+" --interval 100ms"); err != nil {
			p.t.Error(err)
		}
	})
	p.t.Cleanup(work.Wait)
	return func() {
		cancel()
		work.Wait()
	}
}

func (p *province) moveIn(code string) {
	for m := range machines {
		p.check(os.Rename(p.path(fmt.Sprintf("%s/m%d", code, m)), p.path(fmt.Sprintf("m%d/%s", m, code))))
	}
}

// askMonitor returns nothing for a host that does not run.
func (p *province) askMonitor(m int, path string) string {
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}
	answer, err := web.Get("http://" + p.socketOf(m, monitorPort) + path)
	if err != nil {
		return ""
	}
	body, err := io.ReadAll(answer.Body)
	p.check(err)
	p.check(answer.Body.Close())
	return string(body)
}

type regionStatus struct {
	Region, State, Error string
	Leads                bool
}

func (p *province) listRegions(m int) []regionStatus {
	var all []regionStatus
	if text := p.askMonitor(m, "/regions"); text != "" {
		p.check(json.Unmarshal([]byte(text), &all))
	}
	return all
}

// awaitState waits for a region's state, and a text in its error.
func (p *province) awaitState(code, state, why string) {
	p.t.Helper()
	p.until(code+" "+state+" "+why, func() (string, bool) {
		all := p.listRegions(0)
		return fmt.Sprint(all), slices.ContainsFunc(all, func(s regionStatus) bool {
			return s.Region == code && s.State == state && strings.Contains(s.Error, why)
		})
	})
}

// awaitSpread waits until so many regions run on the first hosts, and none of those leads two more than another.
func (p *province) awaitSpread(regions, hosts int) {
	p.t.Helper()
	p.until("an even spread", func() (string, bool) {
		counts, leaders, running := make([]int, hosts), 0, 0
		for m := range hosts {
			for _, s := range p.listRegions(m) {
				if s.State == "running" {
					running++
				}
				if s.Leads {
					counts[m]++
					leaders++
				}
			}
		}
		return fmt.Sprint(running, " run, leaders ", counts),
			running == regions*hosts && leaders == regions && slices.Max(counts)-slices.Min(counts) < 2
	})
}

// loadTLS trusts the shared authority, and shows the certificate NAME.crt.
func (p *province) loadTLS(name string) *tls.Config {
	pair, err := tls.LoadX509KeyPair(p.path(name+".crt"), p.path(name+".key"))
	p.check(err)
	roots, err := textfile.ReadCertPool(p.path("province/authority/ca.crt"))
	p.check(err)
	return &tls.Config{
		RootCAs:              roots,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
	}
}

// dialRegion returns a client of a region that signs with the platform's key of the region signer.
func (p *province) dialRegion(code, signer string) *client.Client {
	transport := &http.Transport{TLSClientConfig: p.loadTLS(code + "/hospital/client"), MaxIdleConnsPerHost: 256}
	p.t.Cleanup(transport.CloseIdleConnections)
	suite := emm.New()
	c, err := client.New(client.Options{
		Nodes: []string{p.urlOf(code, 0, apiPort), p.urlOf(code, 1, apiPort), p.urlOf(code, 2, apiPort)},
		HTTP:  &http.Client{Transport: transport}, Hash: func(data []byte) [32]byte { return suite.Sum(data) },
		Sign: func(message []byte) (string, []byte, error) {
			id := "hospital"
			if strings.Contains(string(message), "/v1/grants") {
				id = "app"
			}
			signature, err := p.keys[signer+id].Sign(message)
			return id, signature, err
		},
	})
	p.check(err)
	return c
}

func formatToday() string { return time.Now().In(time.FixedZone("", 8*60*60)).Format(time.DateOnly) }

// createGrant returns the family's child.
func (p *province) createGrant(c *client.Client, code, childHome string, family int) client.Person {
	text, err := c.Commitment(p.t.Context())
	p.check(err)
	child := newPerson(childHome, 2*family+1)
	_, err = c.CreateGrant(p.t.Context(), client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: newPerson(code, 2*family), Beneficiary: child, Relation: "child",
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmVk"},
		Channel: "portal", Proofs: []client.Proof{}, ValidFrom: formatToday(),
	})
	p.check(err)
	return child
}

// payBill returns nil when a new bill is captured.
func payBill(ctx context.Context, c *client.Client, child client.Person) error {
	id := client.NewRequestID()
	paid, err := c.CreatePayment(ctx, client.PaymentRequest{
		RequestID: id, Beneficiary: child, VisitID: id, VisitDate: formatToday(), Amount: "0.10", Confirm: client.ConfirmAuto,
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
		Institution: client.Institution{Code: "H31000000001", Kind: "hospital"}, Purpose: "outpatient",
		Bill: client.Bill{ID: id, Total: "60.00", FundPaid: "0.00", SelfBorne: "60.00"},
	})
	for err == nil && (paid.Status == client.PaymentCapturing || paid.Status == client.PaymentHeld) {
		paid, err = c.Payment(ctx, paid.PaymentID)
	}
	if err == nil && paid.Status != client.PaymentCaptured {
		err = fmt.Errorf("%s: %+v", paid.Status, paid.Declines)
	}
	return err
}
