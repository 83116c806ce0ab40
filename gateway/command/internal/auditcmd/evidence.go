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
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/usage"
)

// EvidenceCommands are the commands about evidence. They need no running region and no network.
type EvidenceCommands struct {
	Verify        verifyBundle  `cmd:"" help:"Verify an evidence bundle, and explain what it proves."`
	VerifyArchive verifyArchive `cmd:"" help:"Verify the chain, signatures and completeness of an archive folder."`
}

// rootFlags name the roots of the federation.
type rootFlags struct {
	Root      []string `placeholder:"ID=KEY" help:"Root key that signs the directories, as base64 of 04|x|y."`
	Threshold int      `default:"1" help:"Number of root signatures required. Use the threshold in roots.yaml."`
}

// readDirectories reads directories that the roots have signed; without roots they are taken as given. refused is the
// error for others.
func (f rootFlags) readDirectories(paths []string, refused error) ([]*federation.Directory, error) {
	roots := federation.Roots{Threshold: f.Threshold}
	for _, r := range f.Root {
		id, public, err := idKey("--root", r)
		if err != nil {
			return nil, err
		}
		roots.Keys = append(roots.Keys, federation.RootKey{ID: id, Public: public})
	}
	s := cli.NewChecker()
	files, history := make([][]byte, len(paths)), federation.NewRootHistory(s, roots)
	for i, path := range paths {
		data, err := textfile.ReadInput(path, federation.DirectoryMax)
		if err != nil {
			return nil, err
		}
		files[i] = bytes.TrimSpace(data)
		history.Learn(files[i])
	}
	read := history.Read
	if len(f.Root) == 0 {
		read = func(data []byte) (*federation.Directory, error) { return federation.LoadDirectory(s.Hash, data) }
	}
	list := make([]*federation.Directory, 0, len(paths))
	for i, path := range paths {
		d, err := read(files[i])
		if err != nil {
			return nil, cli.WithStatus(refused, cli.Errorf("cannot use the directory %s: %w", path, err))
		}
		list = append(list, d)
	}
	return list, nil
}

// idKey reads an ID=KEY of the command line.
func idKey(flag, text string) (string, []byte, error) {
	id, key, ok := strings.Cut(text, "=")
	if !ok || key == "" {
		return "", nil, cli.UsageErrorf("%s must be ID=KEY, with the key in base64 as in the configuration file", flag)
	}
	public, err := cli.ParsePublicKey(flag, key)
	if err != nil {
		return "", nil, cli.UsageErrorf("%w", err)
	}
	return id, public, nil
}

// evidenceFlags name the directories that a check relies on, and the form of its result.
type evidenceFlags struct {
	Directory []string `placeholder:"FILE" help:"Signed directory. Pass every version, because keys rotate."`
	rootFlags
	cli.OutputFlag
}

func (f *evidenceFlags) trustedDirectories() (*evidence.Directories, error) {
	if len(f.Directory) == 0 || len(f.Root) == 0 {
		return nil, cli.UsageErrorf("specify what to trust with --directory FILE and --root ID=KEY")
	}
	list, err := f.readDirectories(f.Directory, cli.ErrUnjudged)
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
	v := &evidence.Verifier{Sealer: cli.NewChecker(), Platforms: map[string][]byte{}}
	var err error
	if v.Directories, err = e.trustedDirectories(); err != nil {
		return nil, err
	}
	for _, text := range e.Platform {
		id, public, err := idKey("--platform", text)
		if err != nil {
			return nil, err
		}
		v.Platforms[id] = public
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
