//go:build integration && linux

package runbook_test

// This file puts NGINX in front of Beijing. Debian's NGINX has no TLCP, so the platform reaches it over TLS.

import (
	"encoding/json"
	"fmt"
	"strings"

	"gongji/gateway/client"
)

// openFront configures the nodes and NGINX as the manual does, and returns the addresses of NGINX and of one node.
func (f *federation) openFront() (string, string) {
	f.run("", `mkdir front; cd front
		new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $1.key -out $1.crt \
			-days 365 -subj /CN="$@"; }
		leaf() { new $1 -CA $2.crt -CAkey $2.key -addext basicConstraints=CA:FALSE \
			-addext subjectAltName=DNS:gateway.example,IP:127.0.0.1; }
		new gateway-ca; new front-ca; new platform-ca
		leaf front-listener gateway-ca; leaf front front-ca; leaf platform platform-ca; leaf other platform-ca`)
	settings := readSection(f.t, "national.md", "Configure the gateway").blocks(2)
	listen, front, _ := strings.Cut(fill(f.t, settings[0], "<64 hex digits>", f.digestOf("front")), "\nfront:")
	example := readSection(f.t, "national.md", "Example: NGINX").blocks(2)[0]
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", f.base+103+10*i) }
	for i, n := range f.beijing.nodes {
		f.addSettings(fill(f.t, listen, "10.0.0.1:18003", address(i)), n)
		f.configure(`\z`, "front:"+front, n)
		f.whileStopped(n, "cp ../../front/front-{listener.*,ca.crt} .; gateway check")
		example = fill(f.t, example, fmt.Sprintf("10.0.0.%d:18003", i+1), address(i))
	}
	f.write("front/tlcp.conf",
		"ssl_protocols TLSv1.3; ssl_certificate front-listener.crt; ssl_certificate_key front-listener.key;")
	f.startNginx("front", fill(f.t, example, "/etc/gongji", f.path("front"), "listen 443", "listen "+address(3)))
	return address(3), address(0)
}

// startNginx runs NGINX in a folder until the procedure ends.
func (f *federation) startNginx(folder, servers string) {
	f.write(folder+"/nginx.conf", `daemon off; master_process off; pid own-pid; events {} http { access_log off;
		client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
		`+servers+"}")
	const nginx = `PATH=$PATH:/usr/sbin nginx -p "$PWD" -c nginx.conf -e stderr`
	f.t.Cleanup(func() { f.kill(folder + "/nginx.pid") })
	f.run(folder, nginx+" -t\n"+nginx+" > log 2>&1 & echo $! > nginx.pid")
}

// useReverseProxy reaches a node's console and admin API through NGINX.
func (f *federation) useReverseProxy() {
	n, address := f.beijing.nodes[0], fmt.Sprint("127.0.0.1:", f.base+190)
	f.startNginx("proxy", "server { listen "+address+";"+
		fill(f.t, f.page("console.md", "Behind a reverse proxy").blocks(1)[0],
			"https://10.0.0.1:18001", n.admin, "bj1.example", n.id, "/etc/nginx", f.dir)+"}")
	proxied := "http://" + address + "/gongji/bj1"
	f.retry("proxy", "curl -fsS "+proxied+"/console/ || { cat log; false; }", "<html")
	f.retry("", "gateway whoami --admin "+proxied+" --session "+f.sessionFile(operator, n), operator)
}

func (f *federation) digestOf(name string) string {
	command := readSection(f.t, "national.md", "Configure the gateway").command("sha256sum")
	return f.run("front", fill(f.t, command, "front", name))[:64]
}

// changeOverToFront moves a platform of its own. The trial setup already has listen.api on loopback.
func (f *federation) changeOverToFront() {
	page := readSection(f.t, "national.md", "Move platforms to the front")
	expectError := func(script, want string) {
		if out, err := f.try("front", script); err == nil || !strings.Contains(out, want) {
			f.t.Fatalf("%s\nwant an error with %q: %s", script, want, out)
		}
	}
	f.byOfficers(newPlatformKey("his-1") +
		`gateway platforms register his-1 --public "$PUBLIC" --platform his --new --role payments --institution all`)
	front, behind := f.openFront()
	f.byOfficers(newPlatformKey("his-2") + fill(f.t, page.command("platforms register"), "DIGEST", f.digestOf("platform")))
	direct := f.callWithKey("../his-1.pem", f.beijing.nodes[0]) + " POST /v1/payments bill.json"
	fronted := "gateway platforms call POST /v1/payments bill.json --key ../his-2.pem --url https://" + front +
		" --ca gateway-ca.crt --tls-cert platform.crt --tls-key platform.key"
	pay := func(command string) string {
		var p client.Payment
		out := f.retry("front", command+` 2> log.txt | grep '"status":"captured"' || { cat log.txt log; false; }`)
		must(f.t, json.Unmarshal([]byte(out), &p))
		must(f.t, f.journal.AddPayment(f.beijing.code, &p))
		return p.PaymentID
	}
	f.write("front/bill.json", f.bill(f.beijing, f.shanghai.child, "3.00", "auto"))
	if pay(direct) != pay(fronted) {
		f.t.Error("a retry with the second key paid again")
	}
	f.do("chen", page.command("platforms revoke"))
	expectError(direct, "unauthenticated")
	expectError(fill(f.t, direct, "his-1", "his-2"), "unauthenticated")
	expectError(fill(f.t, fronted, "platform.", "other."), "unauthenticated")
	old := "curl -sS --tls-max 1.2 --cacert gateway-ca.crt --cert front.crt --key front.key https://" + behind
	f.run("front", old, "unauthenticated")
	expectError(old+" --ciphers ECDHE-ECDSA-AES128-SHA", "handshake failure")
	f.configure(`^  min_tls:.*\n`, "", f.beijing.nodes[0]) // NGINX must now use the other nodes.
	f.whileStopped(f.beijing.nodes[0], "")
	expectError(old, "protocol version")
	f.changeLeader(f.beijing)
	f.awaitLinks(f.beijing)
	f.write("front/bill.json", f.bill(f.beijing, f.shanghai.child, "2.00", "auto"))
	pay(fronted)
}
