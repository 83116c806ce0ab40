package auditcmd

// This file has the commands of gateway audit: the audit log is exported from a running region, and shown or verified
// without one.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/auditwriter"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
)

// AuditCommands are the commands of gateway audit.
type AuditCommands struct {
	Export auditExport `cmd:"" help:"Export the whole log, or the lines of a day, person or payment."`
	Show   auditShow   `cmd:"" help:"Print an exported file or archive in readable form."`
	Verify auditVerify `cmd:"" help:"Verify the chain, numbers and signatures of a file or archive offline."`
}

type auditExport struct {
	cli.RemoteList
	cli.ReasonFlag

	From    uint64 `default:"1" help:"Number of the first line."`
	Out     string `placeholder:"FILE" help:"New file for the lines, in JSON Lines format. Default: print them."`
	Day     string `placeholder:"YYYY-MM-DD" help:"Export only the lines of this day."`
	Person  string `placeholder:"WHO" help:"Filter by operator name, or by identity number (needs --reason)."`
	Payment string `placeholder:"ID" help:"Export only the lines about this payment, its holds and refunds."`
}

// printedMax bounds the lines that are printed, which are kept in memory.
const printedMax = 200_000

// Run writes the export. Only a file of all lines can be verified: a selection has gaps in its chain.
func (e *auditExport) Run(ctx context.Context, p *cli.Program) error {
	e.Remote = e.Remote.WithReason(e.Reason)
	switch {
	case e.Out == "":
		return e.printSelection(ctx, p)
	case e.Day+e.Person+e.Payment != "":
		return cli.WriteExport(e.Out, func(file io.Writer) error { return e.writeSelection(ctx, p, file) })
	}
	summary, err := e.Remote.Download(ctx, p, "/admin/v1/audit/log?from="+strconv.FormatUint(e.From, 10), e.Out)
	var first uint64
	if _, _ = fmt.Sscanf(summary, "lines %d", &first); err == nil && first > e.From {
		p.Warn("lines up to %d are archived and were left out: read the archive folder with gateway audit "+
			"show / 第 %[1]d 条及以前的记录已归档，未包含在内，请用 gateway audit show 查看归档文件夹\n", first-1)
	}
	return err
}

// search passes each page to take until that returns false. It returns what the pages say about the whole search.
func (e *auditExport) search(
	ctx context.Context, p *cli.Program, take func([]admin.AuditLine) bool,
) (admin.AuditLines, error) {
	all := admin.AuditLines{Next: max(e.From, 1)}
	for wanted := true; wanted && all.Next != 0; {
		page, err := cli.FetchAnswer[admin.AuditLines](ctx, p, e.Remote, http.MethodPost, "/admin/v1/audit/search",
			admin.AuditSearch{Day: e.Day, Person: e.Person, Payment: e.Payment, From: all.Next})
		if err != nil {
			return all, err
		}
		all.Next, all.Archived, all.Partial = page.Next, max(all.Archived, page.Archived), all.Partial || page.Partial
		wanted = take(page.Lines)
	}
	return all, nil
}

// checkComplete returns an error for each reason why a search has left out lines that may match.
func checkComplete(all admin.AuditLines) error {
	var gaps []error
	if all.Archived != 0 {
		gaps = append(gaps, cli.DoubtErrorf("archived lines may match too: read the archive folder with gateway audit "+
			"show, and search the rest with --from %d / 已归档的记录也可能匹配：请用 gateway audit show 查看归档文件夹，"+
			"并用 --from %[1]d 检索其余记录", all.Archived+1))
	}
	if all.Partial {
		gaps = append(gaps, errPartial)
	}
	if all.Next != 0 {
		gaps = append(gaps,
			cli.DoubtErrorf("the output is incomplete: continue with --from %d / 记录未完，请用 --from %[1]d 继续", all.Next))
	}
	return errors.Join(gaps...)
}

var errPartial = cli.DoubtErrorf("this person may have more payments than were searched: find them with gateway " +
	"payment find, and then use --payment / 该参保人可能还有未检索的支付，请用 gateway payment find 查找后以 --payment 检索")

func (e *auditExport) writeSelection(ctx context.Context, p *cli.Program, file io.Writer) error {
	var failed error
	all, err := e.search(ctx, p, func(lines []admin.AuditLine) bool {
		for _, l := range lines {
			failed = cmp.Or(failed, json.NewEncoder(file).Encode(l))
		}
		return failed == nil
	})
	return cmp.Or(failed, err, checkComplete(all))
}

func (e *auditExport) printSelection(ctx context.Context, p *cli.Program) error {
	lines := []admin.AuditLine{}
	all, err := e.search(ctx, p, func(page []admin.AuditLine) bool {
		lines = append(lines, page...)
		return len(lines) < printedMax
	})
	if err != nil {
		return err
	}
	all.Lines = lines
	return cmp.Or(e.printLines(p, all), checkComplete(all))
}

func (e *auditExport) printLines(p *cli.Program, all admin.AuditLines) error {
	if e.WantsJSON() {
		return p.EncodeJSON(all)
	}
	rows := [][]string{p.Out.Headings("序号 NO", "时间 AT", "事件 EVENT", "操作员 BY", "结果 RESULT", "对象 OBJECT", "理由 REASON")}
	for _, l := range all.Lines {
		by, object := describeParties(&l)
		rows = append(rows, []string{
			strconv.FormatUint(l.Number, 10), cli.BeijingTime(l.At), l.Event, by, l.Result, object, l.Reason,
		})
	}
	return p.Print("%s", cli.FormatTable(rows))
}

// describeParties returns who acted on what. A read has a platform or a peer instead of an operator.
func describeParties(l *admin.AuditLine) (string, string) {
	if _, isRead := auditwriter.ParseRead(&auditlog.Line{Event: l.Event, Object: l.Object}); !isRead {
		return l.Operator, l.Object
	}
	join := func(words ...string) string { return strings.Join(strings.Fields(strings.Join(words, " ")), " ") }
	return join(l.Attrs["platform"], l.Attrs["key"], l.Attrs["peer"]),
		join(l.Object, l.Attrs["persons"], l.Attrs["list"], "×"+strconv.Itoa(l.Count))
}

type auditShow struct {
	Path string `arg:"" help:"Exported file, or archive folder."`
}

// Run prints each line in words. It checks no signatures: verify does.
func (s *auditShow) Run(p *cli.Program) error {
	return eachFile(s.Path, func(_ string, r io.Reader) error {
		f, err := archive.NewAuditReader(r)
		if err != nil {
			return err
		}
		for {
			item, more, err := f.Next()
			if err != nil || !more {
				return err
			}
			if item.Entry != nil {
				err = p.Print("%s\n", describeEntry(p.Out, item.Entry))
			} else {
				err = p.Print("%d: checkpoint of region %q, signed %s with %q\n", item.Checkpoint.Number,
					item.Checkpoint.Region, cli.BeijingTime(item.Checkpoint.At), item.Checkpoint.KeyID)
			}
			if err != nil {
				return err
			}
		}
	})
}

func describeEntry(v cli.Voice, e *auditlog.Entry) string {
	l := &e.Line
	var b strings.Builder
	fmt.Fprintf(&b, "%d: %s %q", e.Number, cli.BeijingTime(l.At), l.Event)
	if l.Operator != "" {
		b.WriteString(v.Sprintf(" by %q", l.Operator))
	}
	if l.Object != "" {
		b.WriteString(v.Sprintf(" on %q", l.Object))
	}
	if l.Result != "" {
		fmt.Fprintf(&b, ": %s", l.Result)
	}
	if l.Count > 1 {
		b.WriteString(v.Sprintf(", %d times", l.Count))
	}
	for _, a := range l.Attrs {
		fmt.Fprintf(&b, " %s=%q", a.Name, a.Value)
	}
	return b.String()
}

// eachFile calls visit for a file, or for the files of an archive in the order of their numbers.
func eachFile(path string, visit func(name string, r io.Reader) error) error {
	info, err := os.Stat(path)
	if err != nil {
		return cli.UsageErrorf("%w", err)
	}
	files := []string{path}
	if info.IsDir() {
		if files, err = filepath.Glob(filepath.Join(path, "audit-*.jsonl")); err != nil {
			return err
		}
		slices.Sort(files)
		if len(files) == 0 {
			return cli.UsageErrorf("folder %s contains no audit-*.jsonl files", path)
		}
	}
	for _, name := range files {
		f, err := os.Open(filepath.Clean(name))
		if err != nil {
			return cli.UsageErrorf("%w", err)
		}
		if err = errors.Join(visit(filepath.Base(name), f), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

type auditVerify struct {
	trustFlags

	Path       string `arg:"" help:"Exported file, or archive folder."`
	Checkpoint string `placeholder:"FILE" help:"Checkpoint stored elsewhere, to detect a truncated log."`
}

// Run verifies the log, or names the first thing that is wrong.
func (a *auditVerify) Run(p *cli.Program) error {
	directories, err := a.readDirectories(cli.ErrRefused)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		return cli.UsageErrorf("%w", err)
	}
	if err != nil {
		return err
	}
	v := &archive.AuditVerifier{Hash: emm.New().Sum, Check: func(c *auditlog.Checkpoint) error {
		return checkSignature(directories, c)
	}}
	var newest *auditlog.Checkpoint
	if a.Checkpoint != "" {
		var data []byte
		if data, err = textfile.Read(a.Checkpoint, textfile.SmallMax); err == nil {
			newest, err = archive.DecodeCheckpoint(data)
		}
		if err != nil {
			return cli.UsageErrorf("%s: %w", a.Checkpoint, err)
		}
	}
	var r archive.AuditReport
	if err = eachFile(a.Path, v.VerifyFile); err == nil {
		r, err = v.End(newest)
	}
	if _, bad := errors.AsType[*archive.AuditError](err); bad {
		return cli.RefusedErrorf("%w", err)
	}
	if err != nil {
		return err
	}
	if err = checkAuditDeletion(p, a.Path, &r, directories); err != nil {
		return err
	}
	return p.Print("region %s, lines %d to %d, %d events, %d checkpoints, newest signed %s with %q, %d lines after "+
		"it\nthe log is complete and its signatures are valid / 完整且签名有效\n",
		r.Region, r.First, r.Last, r.Events, r.Checkpoints, cli.BeijingTime(r.Newest.At), r.Newest.KeyID, r.TailLines())
}

// checkSignature looks for the key in all directories. A key that was revoked later is still accepted for earlier
// signatures. Nobody else can confirm the checkpoint's time, which is the signer's own.
func checkSignature(directories []*federation.Directory, c *auditlog.Checkpoint) error {
	for _, d := range directories {
		key, ok := d.Key(federation.Region(c.Region), c.KeyID)
		if ok && key.Use == federation.UseSign && key.ValidAt(c.At) &&
			trust.NewChecker().Verify(key.Public, c.Message(), c.Signature) == nil {
			return nil
		}
	}
	return crypto.ErrSignature
}
