package auditcmd

// This file has the command gateway evidence verify, and what it shares with verify-archive.

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
	"gongji/gateway/usage"
)

// EvidenceCommands are the commands about evidence. They need no running region and no network.
type EvidenceCommands struct {
	Verify        verifyBundle  `cmd:"" help:"Verify an evidence bundle, and explain what it proves."`
	VerifyArchive verifyArchive `cmd:"" help:"Verify the chain, signatures and completeness of an archive folder."`
}

// trustFlags name the federation's roots, and the directories that they have signed.
type trustFlags struct {
	Directory []string `required:"" placeholder:"FILE" help:"Signed directory. Pass every version, because keys rotate."`
	Roots     string   `required:"" placeholder:"FILE" help:"The federation authority's roots.yaml."`
}

// readDirectories reads directories that the roots have signed. refused is the error for others.
func (f trustFlags) readDirectories(refused error) ([]*federation.Directory, error) {
	roots, err := cli.ParseFile(f.Roots, config.FileMax, cli.ParseRoots)
	if err != nil {
		return nil, cli.UsageErrorf("%w", err)
	}
	files, history := make([][]byte, len(f.Directory)), federation.NewRootHistory(trust.NewChecker(), roots)
	for i, path := range f.Directory {
		data, err := textfile.ReadInput(path, federation.DirectoryMax)
		if err != nil {
			return nil, err
		}
		files[i] = bytes.TrimSpace(data)
		history.Learn(files[i])
	}
	list := make([]*federation.Directory, 0, len(files))
	for i, path := range f.Directory {
		d, err := history.Read(files[i])
		if err != nil {
			return nil, cli.WithStatus(refused, cli.Errorf("cannot use the directory %s: %w", path, err))
		}
		list = append(list, d)
	}
	return list, nil
}

// evidenceFlags name the directories that a check relies on, and the form of its result.
type evidenceFlags struct {
	trustFlags
	cli.OutputFlag
}

func (f *evidenceFlags) trustedDirectories() (*evidence.Directories, error) {
	list, err := f.readDirectories(cli.ErrUnjudged)
	if err != nil {
		return nil, err
	}
	dirs, err := evidence.NewDirectories(list...)
	if err != nil {
		return nil, cli.Errorf("%w: %w", cli.ErrUnjudged, err)
	}
	return dirs, nil
}

// evidenceResult is the result of a check of evidence.
type evidenceResult struct {
	path   string
	wrong  error // nil: nothing is wrong, and the other fields are set
	doubts []evidence.Line
	fields map[string]any // of the JSON document
	report func() error   // prints the same in words
}

// printResult prints the result. The error decides the exit status.
func (f *evidenceFlags) printResult(p *cli.Program, r evidenceResult) error {
	verdict, what, result := "good", "", error(nil)
	switch {
	case errors.Is(r.wrong, evidence.ErrDirectories), errors.Is(r.wrong, cli.ErrUnjudged):
		verdict, what, result = "unjudged", p.Err.Text("无法判定 / inconclusive"), cli.ErrUnjudged
	case r.wrong != nil:
		verdict, what = "bad", p.Err.Text("不成立 / invalid")
		result = cli.RefuseWith("the evidence failed verification: do not rely on it", "证据校验未通过：不可采信")
	case len(r.doubts) > 0:
		verdict, result = "doubtful", cli.ErrDoubtful
	}
	if !f.WantsJSON() {
		if r.wrong == nil {
			return errors.Join(r.report(), result)
		}
		p.Warn("%s: %s: %v\n", r.path, what, r.wrong)
		return result
	}
	document := map[string]any{}
	if r.wrong == nil {
		document = r.fields
	} else {
		document["problem"] = r.wrong.Error()
	}
	document["file"], document["verdict"] = r.path, verdict
	data, err := json.MarshalIndent(document, "", "  ")
	if err != nil {
		return err
	}
	return errors.Join(p.Print("%s\n", data), result)
}

// linesJSON converts sentences for a JSON document.
func linesJSON(lines []evidence.Line) []map[string]string {
	out := []map[string]string{}
	for _, l := range lines {
		out = append(out, map[string]string{
			"time": l.Time.Format(time.RFC3339Nano), "region": l.Region, "zh": l.ZH, "en": l.EN,
		})
	}
	return out
}

type verifyBundle struct {
	evidenceFlags

	File     string   `arg:"" help:"Response of GET /v1/payments/{id}/evidence, or - for standard input."`
	Platform []string `placeholder:"ID=KEY" help:"Key from a platform, which must have signed its requests."`
	Body     []string `placeholder:"FILE" help:"Request body to compare with the signed requests."`
	Person   string   `placeholder:"TYPE:NUMBER:NAME:REGION" help:"Person to compare with the persons in the bundle."`
}

// Run checks the bundle and prints what it proves. Errors: ErrRefused for one that is not good, ErrDoubtful,
// ErrUnjudged, ErrUsage, those of files.
func (e *verifyBundle) Run(p *cli.Program) error {
	v, err := e.newVerifier()
	if err != nil {
		return err
	}
	data, err := textfile.ReadInput(e.File, evidence.BundleMax)
	if err != nil {
		return err
	}
	r, wrong := v.Verify(data)
	if r == nil {
		r = &evidence.Report{}
	}
	if e.Person != "" && r.Persons == 0 || len(e.Body) > 0 && r.Bodies == 0 {
		r.Doubts = append(r.Doubts, evidence.Line{
			Time: r.Prepared, Region: r.Region,
			EN: "the bundle does not confirm the given person or body", ZH: "证据包不能证实所给的人员或请求体",
		})
	}
	return e.printResult(p, evidenceResult{
		path: e.File, wrong: wrong, doubts: r.Doubts, report: func() error { return e.printReport(p, r) },
		fields: map[string]any{
			"subject": r.Subject, "region": r.Region, "prepared": r.Prepared.Format(time.RFC3339Nano),
			"proofs": r.Proofs, "receipts": r.Receipts, "requests": r.Requests, "bodies": r.Bodies,
			"persons": r.Persons, "persons_all": r.PersonsAll, "lines": linesJSON(r.Lines), "doubts": linesJSON(r.Doubts),
		},
	})
}

// newVerifier makes the verifier that the flags describe.
func (e *verifyBundle) newVerifier() (*evidence.Verifier, error) {
	v := &evidence.Verifier{Sealer: trust.NewChecker(), Platforms: map[string][]byte{}}
	var err error
	if v.Directories, err = e.trustedDirectories(); err != nil {
		return nil, err
	}
	for _, text := range e.Platform {
		id, key, _ := strings.Cut(text, "=")
		if key == "" {
			return nil, cli.UsageErrorf("%s must be ID=KEY, with the key in base64 as in the configuration file", "--platform")
		}
		if v.Platforms[id], err = cli.ParsePublicKey("--platform", key); err != nil {
			return nil, cli.UsageErrorf("%w", err)
		}
	}
	for _, path := range e.Body {
		body, err := textfile.ReadInput(path, 1<<20)
		if err != nil {
			return nil, err
		}
		v.Bodies = append(v.Bodies, body)
	}
	if e.Person != "" {
		parts := strings.SplitN(e.Person, ":", 4)
		if len(parts) != 4 {
			return nil, cli.UsageErrorf("--person must be TYPE:NUMBER:NAME:REGION, such as 01:110101199001011237:张三:110000")
		}
		v.Person = new(person.AsWritten(parts[0], parts[1], parts[2], parts[3]))
	}
	return v, nil
}

func (e *verifyBundle) printReport(p *cli.Program, r *evidence.Report) error {
	// These lines ignore --lang, as in the releases in which it selected only the explanations.
	head := p.RedirectOutput(p.Stdout)
	err := head.Print("%s: ok: %s, prepared by %s at %s: %d signed messages, %d receipts, %d platform requests\n", e.File,
		r.Subject, r.Region, r.Prepared.Format(time.RFC3339), r.Proofs, r.Receipts, r.Requests)
	for _, l := range r.Lines {
		err = errors.Join(err, e.printLine(p, "", l))
	}
	if e.Person != "" {
		err = errors.Join(err, head.Print("person / 人员: %d of %d messages are about this person / %d 条报文中 %d 条与该人员相符\n",
			r.Persons, r.PersonsAll, r.PersonsAll, r.Persons))
	}
	if len(e.Body) > 0 {
		err = errors.Join(err, head.Print("body / 请求体: %d of %d requests match the given bodies / %d 个请求中 %d 个与所出示者相符\n",
			r.Bodies, r.Requests, r.Requests, r.Bodies))
	}
	for _, l := range r.Doubts {
		err = errors.Join(err, e.printLine(p, "! ", l))
	}
	return err
}

func (e *verifyBundle) printLine(p *cli.Program, mark string, l evidence.Line) error {
	at := l.Time.Format(time.RFC3339)
	var err error
	if p.Out.Language != usage.English {
		err = p.Print("%s%s %s\n", mark, at, l.ZH)
	}
	if p.Out.Language != usage.Chinese {
		err = errors.Join(err, p.Print("%s%s %s\n", mark, at, l.EN))
	}
	return err
}
