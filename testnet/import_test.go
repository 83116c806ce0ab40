//go:build integration && unix

package main_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/internal/freeport"
	"gongji/testnet/topology"
)

// BenchmarkImportOfGrants imports 100,000 grants of 50,000 payers in Beijing, beside ten payments a second. Half
// of the grants are to Shanghai, half have a wallet, and a tenth have a mandate. It fails if a payment fails.
func BenchmarkImportOfGrants(b *testing.B) {
	const payers = 50_000
	dir, files := filepath.Join(b.TempDir(), "net"), b.TempDir()
	net := startTestnet(b, dir, "--base-port", strconv.Itoa(freeport.Base(b)))
	gateway := func(region, name, text string, args ...string) *exec.Cmd {
		r, _ := net.readSession(b).Region(region)
		path := filepath.Join(files, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
		return exec.CommandContext(b.Context(), programs.Gateway(b), append(args, path, "--admin", r.Nodes[1].Admin)...)
	}
	people, grants := writeOldSystem(payers)
	for region, text := range people {
		if out, err := gateway(region, region+".csv", text, "people", "import").CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
	}
	imported := make(chan string)
	go func() {
		began := time.Now()
		out, err := gateway("110000", "grants.csv", grants, "grants", "import", "--as-of",
			time.Now().In(topology.Beijing()).Format(time.DateOnly)).CombinedOutput()
		b.ReportMetric(time.Since(began).Seconds(), "s/import")
		imported <- fmt.Sprintf("%s%v", out, err)
	}()
	_, err := runTestnet(b, "load", "--data", dir, "--rate", "10", "--duration", "10m")
	select {
	case out := <-imported:
		if err != nil || !strings.Contains(out, fmt.Sprintf(": %d, wallet_left", 2*payers)) ||
			!strings.HasSuffix(out, "<nil>") {
			b.Errorf("%v\n%s", err, out)
		}
	default:
		b.Errorf("the import has outlasted the payments:\n%s", <-imported)
	}
	net.interruptTestnet(b)
}

// writeOldSystem returns the files of people by region, and the file of bindings.
func writeOldSystem(payers int) (map[string]string, string) {
	const header = "name,id_number,scheme,status,balance,year_opening\n"
	var beijing, shanghai, grants strings.Builder
	grants.WriteString("payer_name,payer_id_number,beneficiary_name,beneficiary_id_number,beneficiary_region,relation," +
		"consent_reference,valid_from,annual_limit,used_year,wallet_left,resident_mandate,resident_paid_year\n")
	for i := range payers {
		born := time.Date(1970, 1, 1+i/1000, 0, 0, 0, 0, time.UTC).Format("20060102")
		payer := topology.IdentityNumber("110228", born, i)
		fmt.Fprintf(&beijing, "测试甲,%s,310,1,5000.00,5000.00\n", payer)
		for at, home := range []struct {
			district, region string
			people           *strings.Builder
		}{{"110229", "110000", &beijing}, {"310230", "310000", &shanghai}} {
			kin, wallet, mandate := topology.IdentityNumber(home.district, born, i), "", ","
			fmt.Fprintf(home.people, "测试乙,%s,390,1,,\n", kin)
			if i%2 == at {
				wallet = "300.00"
			}
			if i%10 == 0 {
				mandate = fmt.Sprint("yes,", time.Now().Year()+1)
			}
			fmt.Fprintf(&grants, "测试甲,%s,测试乙,%s,%s,sibling,A%d,2025-01-01,2000.00,120.50,%s,%s\n",
				payer, kin, home.region, i, wallet, mandate)
		}
	}
	return map[string]string{"110000": header + beijing.String(), "310000": header + shanghai.String()}, grants.String()
}
