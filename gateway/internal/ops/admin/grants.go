package admin

// This file imports and exports grants. Two operators approve the digests and totals of a file's parts. A part
// is imported only if it has the approved digest and totals, so the approval request needs no identities.

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/support/record"
)

const (
	grantImportMax = 24 << 20  // bytes of the digests, totals and changes of all parts
	grantRowsMax   = 704 << 10 // bytes of one part and its changes
	importIDBytes  = 12
)

// requestImport returns an approved import, or else its approval request, which it creates if there is none.
func (s *Server) requestImport(w http.ResponseWriter, q *http.Request) (any, error) {
	ctx := q.Context()
	var in admin.GrantImport
	if decodeBody(w, q, grantImportMax, &in) != nil {
		in.Parts = nil // readImport refuses this.
	}
	c, err := s.readImport(q, &in)
	if err != nil {
		return nil, err
	}
	out := admin.GrantImportState{ImportID: c.ID}
	approved, err := s.findImport(ctx, c.ID)
	if err != nil || approved.IsValid(s.Now()) && coversImport(&approved.Order, c, in.Parts) {
		return out, err
	}
	keepListAlone(c)
	request := map[string]string{"import_id": c.ID, "platform": c.Platform}
	if c.IsCorrection {
		sum := s.Suite.Sum(record.Encode(c))
		request["changes"] = hex.EncodeToString(sum[:])
	}
	if c.By = callerOf(ctx).name; callerOf(ctx).anonymous {
		return out, checkOutcome(s.proposeCommand(ctx, c))
	}
	out.Act, err = s.requestApproval(ctx, admin.GrantImportsPath, request, c)
	return out, err
}

func (s *Server) findImport(ctx context.Context, id string) (*ledger.ImportRecord, error) {
	return readView(ctx, s, func(v ledger.View) (*ledger.ImportRecord, error) {
		return v.Import(id)
	})
}

func (s *Server) readImport(q *http.Request, in *admin.GrantImport) (*ledger.ApproveImport, error) {
	invalid := refuseInvalid(
		"Send 1 to 4,000 parts, each with its digest and the totals of 1 to 250 rows. See docs/takeover.md.",
		"请提交 1 至 4000 批，每批包含摘要和 1 至 250 行的合计，见 docs/takeover.zh-CN.md。")
	if len(in.Parts) == 0 || len(in.Parts) > ledger.ImportPartsMax {
		return nil, invalid
	}
	if err := s.checkImportPlatform(in.Platform); err != nil {
		return nil, err
	}
	c := &ledger.ApproveImport{Platform: in.Platform, IsCorrection: in.Correct}
	for _, p := range in.Parts {
		digest, err := hex.DecodeString(p.Digest)
		amounts := []int64{p.WalletLeft, p.UsedYear, p.UsedMonth, p.QuotaUsed, int64(p.Open), int64(p.Mandates)}
		if err != nil || len(digest) != federation.HashSize || p.Rows < 1 || p.Rows > ledger.ImportRowsMax ||
			slices.Min(amounts) < 0 || slices.Max(amounts) > money.Max.Fen() {
			return nil, invalid
		}
		part := ledger.ImportPart{Totals: ledger.ImportTotals{
			Rows: p.Rows, Open: p.Open, Mandates: p.Mandates, WalletLeft: money.Amount(p.WalletLeft),
			UsedYear: money.Amount(p.UsedYear), UsedMonth: money.Amount(p.UsedMonth), QuotaUsed: money.Amount(p.QuotaUsed),
		}}
		if part.Totals.AsOf, err = date.Parse(p.AsOf); err != nil && p.AsOf != "" {
			return nil, invalid
		}
		if part.Fingerprint, err = s.Vault.Fingerprint(digest); err != nil {
			return nil, err
		}
		c.Parts = append(c.Parts, part)
	}
	sum := s.Suite.Sum(record.Encode(c))
	c.ID = "i-" + hex.EncodeToString(sum[:importIDBytes])
	return c, s.addCorrection(q, in, c)
}

// checkImportPlatform rejects a platform without a key, because no payer could revoke its grants.
func (s *Server) checkImportPlatform(name string) error {
	for _, key := range s.Ledger.InForce().Platforms {
		if key.Platform == name && key.Revoked.IsZero() {
			return nil
		}
	}
	if name == "" {
		return nil
	}
	return refuseInvalid(
		"The region has no key of this platform. Check --platform with gateway platforms list.",
		"本统筹区没有该平台的密钥。请用 gateway platforms list 核对 --platform。")
}

// importGrants imports one part, on the leader.
func (s *Server) importGrants(w http.ResponseWriter, q *http.Request) (any, error) {
	o, err := s.readPart(w, q)
	if err != nil {
		return nil, err
	}
	if lead, _ := s.Log.Leadership(); lead.Leader {
		ctx, cancel := context.WithTimeout(q.Context(), relayTimeout)
		defer cancel()
		return grantimport.Import(ctx, s.Service, o)
	}
	out, ok := askLeader[admin.GrantResults](q.Context(), s, relayCall{Grants: o})
	if !ok || len(out.Results) != len(o.Rows) {
		return nil, consensus.ErrNoLeader
	}
	return out, nil
}

// readPart reads a part, and compares it with the approved import.
func (s *Server) readPart(w http.ResponseWriter, q *http.Request) (*grantimport.Order, error) {
	var in admin.GrantRows
	err := decodeBody(w, q, grantRowsMax, &in)
	o := &grantimport.Order{
		ImportID: in.ImportID, Part: in.Part, By: callerOf(q.Context()).name, Unavailable: in.Unavailable,
	}
	rows := json.NewDecoder(bytes.NewReader(in.Rows))
	if rows.DisallowUnknownFields(); err != nil || rows.Decode(&o.Rows) != nil || len(o.Rows) == 0 ||
		len(o.Rows) > ledger.ImportRowsMax || len(in.Unavailable) > federation.MembersMax ||
		in.DryRun != (in.ImportID == "") || len(in.Changes) > len(o.Rows) {
		return nil, refuseInvalid(
			"Send 1 to 250 rows, with either import_id or dry_run. See docs/takeover.md.",
			"请提交 1 至 250 行，并填写 import_id 或 dry_run 之一，见 docs/takeover.zh-CN.md。")
	}
	if in.DryRun {
		o.Correct = in.Correct
		return o, nil
	}
	approved, err := s.findImport(q.Context(), in.ImportID)
	if err != nil {
		return nil, err
	}
	digest := s.Suite.Sum(in.Rows)
	sent := ledger.ImportPart{Totals: grantimport.SumRows(o.Rows)}
	if sent.Fingerprint, err = s.Vault.Fingerprint(digest[:]); err != nil {
		return nil, err
	}
	if !approved.IsValid(s.Now()) || approved.Order.List != nil || in.Part < 0 ||
		in.Part >= len(approved.Order.Parts) || approved.Order.Parts[in.Part] != sent {
		return nil, refuseWith(code.Forbidden,
			"These rows are not approved. An approval ends after seven days, and when the token key is rotated. Run the "+
				"import again to request a new one.",
			"这些行未获批准。批准在七天后或令牌密钥轮换后失效。请重新执行导入以再次申请。")
	}
	o.Platform, o.Correct = approved.Order.Platform, approved.Order.IsCorrection
	o.Changes, err = s.selectApproved(&approved.Order, &in)
	return o, err
}

// exportGrants writes the grants of one consistent state. A file without the trailer is incomplete.
func (s *Server) exportGrants(w http.ResponseWriter, q *http.Request) (any, error) {
	err := s.exportView(w, q, exportStall, func(ctx context.Context, r consensus.Reader, out io.Writer) error {
		w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		w.Header().Set("Trailer", exportSummary)
		e := grantimport.Exporter{
			View: s.Ledger.View(r), Vault: s.Vault, Today: date.Of(s.Now()),
			BenefitYear: s.Ledger.InForce().BenefitYear(s.Now()),
		}
		sum, failed := e.Export(ctx, out)
		if failed == nil {
			w.Header().Set(exportSummary, fmt.Sprintf("rows=%d,wallet_left=%s,used_year=%s,used_month=%s",
				sum.Rows, sum.WalletLeft, sum.UsedYear, sum.UsedMonth))
		}
		return failed
	})
	return s.endExport(q, err)
}
