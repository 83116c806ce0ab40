// Package oldregion writes the folders of a region that was set up by hand, as the releases until 0.6.0 allowed it.
// Such a region has no upkeep and no online CA, and all its nodes share one key-encryption key.
package oldregion

import (
	"cmp"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/tlsca"
)

// Region describes a region. Its folder is Dir/Code, with a folder for each node.
type Region struct {
	Dir, Code string
	Nodes     []string
	Host      string // Each node adds 10 to Port. A host name means TLS on all listeners.
	Port      int
	SharedCA  string // the folder in Dir of a CA that also serves other regions, if any
	Settings  string // the sections kafka, adapter, rules_file and platforms
	Files     map[string]string

	// Run runs a line of gateway, in which @ stands for Dir, and returns its output.
	Run func(line string) string
}

// Create writes the nodes' folders and request.json. The nodes lack the directory and the officers until Join.
func (r Region) Create(t testing.TB) {
	t.Helper()
	own, issuer := filepath.Join(r.Dir, r.Code), cmp.Or(r.SharedCA, r.Code)
	shared := map[string]string{
		"ca.crt":           openCA(t, filepath.Join(r.Dir, issuer), "ca"),
		"platforms-ca.crt": openCA(t, own, "platforms-ca"),
	}
	r.writeRequest(t)
	for i, id := range r.Nodes {
		r.Run(fmt.Sprintf("region cert @%s %s --host %s --out @%s/%[2]s", issuer, id, r.Host, r.Code))
		dir := filepath.Join(own, id)
		check(t, fs.WalkDir(os.DirFS(filepath.Join(own, "ring")), ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				shared[name] = read(t, own, "ring", name)
			}
			return err
		}))
		for _, files := range []map[string]string{shared, r.Files, {"gateway.yaml": r.describe(i)}} {
			for name, text := range files {
				write(t, filepath.Join(dir, name), text)
			}
		}
	}
}

// openCA returns the certificate of a CA, which it creates if it is missing.
func openCA(t testing.TB, dir, name string) string {
	t.Helper()
	path := filepath.Join(dir, "authority", name)
	if _, err := os.Stat(path + ".crt"); errors.Is(err, fs.ErrNotExist) {
		ca, failed := tlsca.NewLoneRoot(filepath.Base(dir)+" "+name, time.Now())
		check(t, failed)
		write(t, path+".crt", string(ca.Root))
		write(t, path+".key", string(ca.Key))
	}
	return read(t, path+".crt")
}

func (r Region) writeRequest(t testing.TB) {
	t.Helper()
	ring := fmt.Sprintf(" --keys @%s/ring/keys --kek-file @%[1]s/ring/kek", r.Code)
	check(t, os.Mkdir(filepath.Join(r.Dir, r.Code, "ring"), 0o700))
	r.Run("keys init" + ring)
	r.Run(fmt.Sprintf("cert csr --region %s --organization R%[1]s --out @%[1]s/region.csr", r.Code) + ring)
	csr, _ := pem.Decode([]byte(read(t, r.Dir, r.Code, "region.csr")))
	offer := r.Run(fmt.Sprintf("directory offer --code %s --name R%[1]s", r.Code) + ring)
	text, err := json.MarshalIndent(struct {
		Offer    json.RawMessage `json:"offer"`
		CSR      []byte          `json:"csr"`
		Protocol int             `json:"protocol"`
	}{json.RawMessage(offer), csr.Bytes, federation.ProtocolInbox}, "", "  ")
	check(t, err)
	write(t, filepath.Join(r.Dir, r.Code, "request.json"), string(text))
}

func (r Region) describe(node int) string {
	text := fmt.Sprintf("region: %q\nnode_id: %s\ndata_dir: \"data\"\n", r.Code, r.Nodes[node])
	scheme, listen, port, shared := "http", r.Host, r.Port+10*node, ""
	if r.Host != "127.0.0.1" {
		scheme, listen = "https", ""
		text += "api_tls: {cert_file: node.crt, key_file: node.key, client_ca_file: platforms-ca.crt}\n" +
			"admin_tls: {cert_file: node.crt, key_file: node.key}\n"
	}
	text += fmt.Sprintf("listen: {api: \"%s:%d\", admin: \"%[1]s:%[3]d\", peer: \"%[1]s:%[4]d\"}\npeers:\n",
		listen, port, port+1, port+2)
	var peers strings.Builder
	for i, id := range r.Nodes {
		fmt.Fprintf(&peers, "  - {id: %s, addr: \"%s:%d\", api: \"%s://%[2]s:%[5]d\"}\n",
			id, r.Host, r.Port+10*i+2, scheme, r.Port+10*i)
	}
	if r.SharedCA != "" {
		shared = ", shared_ca: true"
	}
	return text + peers.String() + "tls: {cert_file: node.crt, key_file: node.key, ca_file: ca.crt" + shared + "}\n" +
		"keys: {dir: keys, kek_file: kek}\n" + r.Settings + "\noperators: {file: operators.json}\n"
}

// Join gives the nodes of the region in dir/code the directory in dir/office, and the officers with these cards in dir.
func Join(t testing.TB, dir, code string, cards ...string) {
	t.Helper()
	var roots config.Directory
	check(t, yaml.Unmarshal([]byte(read(t, dir, "office", "roots.yaml")), &roots))
	var section, officers []string
	for _, k := range roots.Roots {
		section = append(section, fmt.Sprintf("    - {id: %q, public: %q}\n", k.ID, k.Public))
	}
	for _, card := range cards {
		officers = append(officers, `{"role": "security_officer", "registration": `+read(t, dir, card)+"}")
	}
	configs, err := filepath.Glob(filepath.Join(dir, code, "*", "gateway.yaml"))
	check(t, err)
	for _, file := range configs {
		write(t, file, read(t, file)+fmt.Sprintf("directory:\n  file: directory.json\n  threshold: %d\n  roots:\n%s",
			roots.Threshold, strings.Join(section, "")))
		write(t, filepath.Join(filepath.Dir(file), "directory.json"), read(t, dir, "office", "directory.json"))
		write(t, filepath.Join(filepath.Dir(file), "operators.json"), "{\n\"officers\": ["+strings.Join(officers, ",")+"]}")
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return string(text)
}

func write(t testing.TB, path, text string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte(text), 0o600))
}
