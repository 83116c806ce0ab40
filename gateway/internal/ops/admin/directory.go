package admin

// This file has the calls that read a version of the federation's directory, and that set one by hand.

import (
	"io"
	"net/http"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/trust"
)

// directoryBodyMax leaves room in one command for the directory twice: as the request that the second person sees, and
// in the command that the act keeps.
const directoryBodyMax = 500 << 10

// setDirectory sets a directory by hand, for a region that neither the topic nor the file reaches. The checks are the
// same as there: the root's signatures, the previous version, the expiry and the certificates.
func (s *Server) setDirectory(w http.ResponseWriter, q *http.Request) (*change, error) {
	signed, err := io.ReadAll(http.MaxBytesReader(w, q.Body, directoryBodyMax))
	if err != nil {
		return nil, refuseInvalid("The directory is too large to import manually.",
			"目录过大，不能人工导入。")
	}
	present := s.Ledger.InForce().Directory
	d, err := federation.ParseDirectory(s.Sealer, s.Roots, signed, present, s.Now())
	if err == nil {
		err = trust.Refused(s.JudgeDirectory(d, present))
	}
	if err != nil {
		return nil, refuseInvalid(err.Error(), "目录未通过校验。")
	}
	issued := d.Data().Issued.Format(time.RFC3339)
	return &change{"directory_set", issued, &ledger.SetDirectory{Signed: signed}, signed}, nil
}

// showDirectory returns a signed version of the directory that was in force here, byte for byte.
func (s *Server) showDirectory(w http.ResponseWriter, q *http.Request) (any, error) {
	var d *federation.Directory
	version, _ := strconv.ParseUint(q.PathValue("version"), 10, 64) // no directory has version 0
	err := s.readState(q.Context(), func(v ledger.View) error {
		var failed error
		d, failed = s.Ledger.Directory(v, version)
		return failed
	})
	if err != nil {
		return nil, err
	}
	if d == nil {
		return nil, refuseWith(code.NotFound,
			"This region does not have that version of the directory. Request it from the federation authority.",
			"本统筹区没有该版本的目录，请向联盟办公室索取。")
	}
	return sendFile(w, "application/json", d.Signed())
}
