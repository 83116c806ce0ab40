//go:build integration && linux

package runbook_test

// This file plays an app that uses the envelope of the national mobile-payment convention. OpenSSL signs and encrypts.

import (
	"encoding/asn1"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/big"
	"path/filepath"
	"strings"

	"gongji/testnet/topology"
)

const appID, appSecret = "SYNTHETIC-APP-0001", "synthetic-secret-0001"

// acceptNationalApp enables the convention in Beijing, adds an app without a restart, and reads a payment as that app.
func (f *federation) acceptNationalApp() {
	bj, page := f.beijing, f.page("operators.md", "The national mobile-payment convention")
	section, key, _ := strings.Cut(page.command("secrets_file"), ".")
	f.configure(`\z`, section+": {"+key+": app-secrets}\n", bj.nodes...)
	for _, n := range bj.nodes {
		f.whileStopped(n, "umask 077; echo 'SYNTHETIC-APP-0000 synthetic-secret-0000' > app-secrets")
	}
	for _, n := range bj.nodes {
		f.write(filepath.Join(n.folder, "app-secrets"), appID+" "+appSecret+"\n")
	}
	f.byOfficers(newPlatformKey("app") + "gateway platforms register " + appID + ` --public "$PUBLIC" ` +
		page.command("--timestamp") + " yyyyMMddHHmmss " + page.command("--switch all") +
		" --platform hospital --role payments --institution all")
	id := f.pay(bj, f.bill(bj, bj.child, "4.00", "auto"), "captured").PaymentID
	dataKey := strings.ToUpper(hex.EncodeToString(f.applySM4("-e", appID[:16], []byte(appSecret))))[:16]
	for _, n := range bj.nodes {
		await(f.t, "an envelope to "+n.id, func() error {
			f.writeEnvelope(dataKey, "getPayment", `{"payment_id":"`+id+`"}`)
			out := f.run("110000/hospital", "curl -sS --cacert ca.crt --cert hospital.crt --key hospital.key "+
				"--json @../../envelope.json "+n.api+"/national/v1/getPayment")
			var response map[string]any
			must(f.t, json.Unmarshal([]byte(out), &response))
			encrypted, err := hex.DecodeString(fmt.Sprint(response["encData"]))
			if err != nil || !strings.Contains(string(f.applySM4("-d", dataKey, encrypted)), `"captured":"4.00"`) {
				return fmt.Errorf("the response is %s", out)
			}
			return nil
		})
	}
}

// applySM4 encrypts with the flag -e, and decrypts with -d.
func (f *federation) applySM4(flag, key string, data []byte) []byte {
	f.t.Helper()
	f.write("sm4.in", string(data))
	f.run("", fmt.Sprintf("openssl enc %s -sm4-ecb -K %x -in sm4.in -out sm4.out", flag, key))
	return []byte(readFile(f.t, f.path("sm4.out")))
}

// writeEnvelope writes the file envelope.json. The keys of data must be sorted.
func (f *federation) writeEnvelope(dataKey, operation, data string) {
	f.t.Helper()
	stamp := f.now().In(topology.Beijing()).Format("20060102150405")
	f.write("signed.txt", fmt.Sprintf("appId=%s&data=%s&encType=SM4&operation=%s&signType=SM2&timestamp=%s&version=2.0.1"+
		"&key=%s", appID, data, operation, stamp, appSecret))
	f.run("", "openssl dgst -sm3 -sign app.pem -sigopt distid:1234567812345678 -out signature signed.txt")
	var signature struct{ R, S *big.Int }
	_, err := asn1.Unmarshal([]byte(readFile(f.t, f.path("signature"))), &signature)
	must(f.t, err)
	raw := make([]byte, 64)
	signature.R.FillBytes(raw[:32])
	signature.S.FillBytes(raw[32:])
	f.write("envelope.json", fmt.Sprintf(`{"appId":%q,"version":"2.0.1","encType":"SM4","signType":"SM2","operation":%q,
		"timestamp":%q,"signData":%q,"encData":"%X"}`, appID, operation, stamp, base64.StdEncoding.EncodeToString(raw),
		f.applySM4("-e", dataKey, []byte(data))))
}
