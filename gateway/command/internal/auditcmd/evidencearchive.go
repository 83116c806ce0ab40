package auditcmd

// This file has the command gateway evidence verify-archive.

import (
	"errors"
	"os"
	"slices"
	"strings"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
)

const sealMax = 1 << 16 // bytes

type verifyArchive struct {
	evidenceFlags

	Dir        string `arg:"" help:"Folder of evidence archives (NNNNNNNN.archive) or payment archives (payments-*.gpa)."`
	Checkpoint string `placeholder:"FILE" help:"Seal file stored elsewhere, to detect a truncated archive."`
}

// Run checks the folder. Errors: ErrRefused, ErrDoubtful, ErrUnjudged, ErrUsage, those of files.
func (a *verifyArchive) Run(p *cli.Program) error {
	dirs, err := a.trustedDirectories()
	if err != nil {
		return err
	}
	v := &archive.EvidenceVerifier{Sealer: trust.NewChecker(), Directories: dirs}
	root, err := os.OpenRoot(a.Dir)
	if err != nil {
		return err
	}
	r := &archive.EvidenceReport{}
	verify, report := v.Verify, a.printReport
	if archive.HasPayments(root) {
		verify, report = v.VerifyPayments, a.printPaymentsReport
	}
	wrong := a.readCheckpoint(v)
	if wrong == nil {
		r, wrong = verify(root)
	}
	var deleted uint64
	var order *archive.DeletionOrder
	if wrong == nil {
		order, wrong = v.ReadOrder(root, r)
		if deleted = order.Marks().Evidence; archive.HasPayments(root) {
			deleted = order.Marks().Payments
		}
		r.Extra = slices.DeleteFunc(r.Extra, func(name string) bool { return name == archive.DeletionName })
	}
	if wrong = errors.Join(wrong, root.Close()); wrong != nil {
		r = &archive.EvidenceReport{}
	}
	return a.printResult(p, evidenceResult{
		path: a.Dir, wrong: wrong, doubts: r.Doubts,
		report: func() error {
			return errors.Join(report(p, r), printDeletion(p, order, deleted))
		},
		fields: map[string]any{
			"region": r.Region, "first": r.First, "last": r.Last, "records": r.Records, "signatures": r.Signatures,
			"requests": r.Requests, "seals": r.Seals, "unsealed": r.Unsealed, "digest": r.Digest,
			"deleted_through": deleted, "extra": append([]string{}, r.Extra...), "doubts": linesJSON(r.Doubts),
		},
	})
}

func (a *verifyArchive) printReport(p *cli.Program, r *archive.EvidenceReport) error {
	return a.printSummary(p, r, p.Out.Sprintf("digests, %d signatures and %d platform requests", r.Signatures, r.Requests))
}

func (a *verifyArchive) printPaymentsReport(p *cli.Program, r *archive.EvidenceReport) error {
	return a.printSummary(p, r, p.Out.Sprintf("digests of payments and %d signatures", r.Signatures))
}

func (a *verifyArchive) printSummary(p *cli.Program, r *archive.EvidenceReport, what string) error {
	err := p.Print("%s: ok: archives %d to %d of %s, %d records, %d seals. Checked %s. Newest digest %s\n",
		a.Dir, r.First,
		r.Last, r.Region, r.Records, r.Seals, what, r.Digest)
	if r.First > 1 {
		err = errors.Join(err, p.Print("archives 1 to %d are not in the folder / 文件夹中没有第 1 至 %d 份档案\n", r.First-1, r.First-1))
	}
	if r.Unsealed {
		err = errors.Join(err, p.Print("the newest archive is not sealed yet / 最新一份尚未封存\n"))
	}
	for _, name := range r.Extra {
		err = errors.Join(err, p.Print("not part of the archive / 不属于档案: %s\n", name))
	}
	for _, l := range r.Doubts {
		err = errors.Join(err, p.Print("! %s\n", strings.Join(p.Out.SayLines(l.EN, l.ZH), "\n! ")))
	}
	return err
}

// readCheckpoint reads the seal that was kept outside the folder.
func (a *verifyArchive) readCheckpoint(v *archive.EvidenceVerifier) error {
	if a.Checkpoint == "" {
		return nil
	}
	data, err := textfile.ReadInput(a.Checkpoint, sealMax)
	if err != nil {
		return err
	}
	if v.Checkpoint, err = archive.DecodeSeal(data); err != nil {
		return err
	}
	return archive.CheckSeal(v.Sealer, v.Directories, v.Checkpoint)
}
