package command

// This file shows the evidence for a payment of the story, and checks it offline.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/trust"
	"gongji/gateway/usage"
	"gongji/testnet/narrate"
	"gongji/testnet/story"
	"gongji/testnet/topology"
)

// sentencesShown is how many lines of the result are printed; the command that is printed too shows all.
const sentencesShown = 6

// showEvidence fetches the evidence for the story's first captured payment from its visit region, checks it as a court
// would, with nothing but the directory and the root's key, and prints the first lines of the result.
func showEvidence(ctx context.Context, out io.Writer, session topology.Session, dir string, told *story.Outcome) error {
	for _, p := range told.Payments {
		if p.Status != client.PaymentCaptured {
			continue
		}
		parts := strings.Split(p.PaymentID, "-") // the id has the code of the visit region
		visit := regionClients(session)[parts[min(1, len(parts)-1)]]
		if visit == nil {
			return fmt.Errorf("testnet: payment %s does not belong to any region of this testnet", p.PaymentID)
		}
		bundle, err := visit.Evidence(ctx, p.PaymentID)
		if err != nil {
			return err
		}
		file := filepath.Join(dir, "evidence.json")
		if err = os.WriteFile(file, bundle, 0o600); err != nil {
			return err
		}
		return verifyEvidence(out, session, topology.Layout{Dir: dir}, file, bundle)
	}
	return nil
}

// verifyEvidence prints the first sentences that a bundle proves, and the command that shows all.
func verifyEvidence(out io.Writer, session topology.Session, l topology.Layout, file string, bundle []byte) error {
	c, err := config.Load(l.Config(session.Regions[0].Nodes[0].ID))
	if err != nil {
		return err
	}
	roots := fmt.Appendf(nil, "threshold: %d\nroots:\n", max(c.Directory.Threshold, 1))
	for _, r := range c.Directory.Roots {
		roots = fmt.Appendf(roots, "  - {id: %q, public: %q}\n", r.ID, r.Public)
	}
	rootsFile := filepath.Join(l.Dir, "roots.yaml")
	if err = topology.WriteFile(rootsFile, roots); err != nil {
		return err
	}
	trusted, err := c.Directory.TrustedRoots()
	directory, unread := os.ReadFile(l.Directory())
	if err = errors.Join(err, unread); err != nil {
		return err
	}
	report, err := trust.VerifyEvidence(bundle, bytes.TrimSpace(directory), trusted)
	if err != nil {
		return fmt.Errorf("testnet: verify the evidence: %w", err)
	}
	var lines []string
	language := narrate.Of(out).Language
	for _, l := range slices.Concat(report.Doubts, report.Lines) {
		at := l.Time.Format(time.RFC3339) + " "
		if language != usage.English {
			lines = append(lines, at+l.ZH)
		}
		if language != usage.Chinese {
			lines = append(lines, at+l.EN)
		}
	}
	shown := lines[:min(len(lines), sentencesShown)]
	err = narrate.Line(out, "\n── Evidence for the hospital bill, verified offline 离线验证\n%s", strings.Join(shown, "\n"))
	if more := len(lines) - len(shown); err == nil && more > 0 {
		err = narrate.Line(out, "… %d more lines: go run ./gateway %s", more,
			fmt.Sprint("evidence verify ", file, " --directory ", l.Directory(), " --roots ", rootsFile))
	}
	return err
}
