//go:build integration && !race

package command_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
)

// TestCutSearchStillNamesTheArchive: whoever continues a long search as advised must learn of archived lines.
func TestCutSearchStillNamesTheArchive(t *testing.T) {
	t.Parallel()
	const archived, last, pageSize, search = 7, 200_008, 10_000, "audit export --person chen"
	node := func(w http.ResponseWriter, q *http.Request) {
		var asked admin.AuditSearch
		err := json.NewDecoder(q.Body).Decode(&asked)
		from := max(asked.From, archived+1)
		page := admin.AuditLines{Lines: make([]admin.AuditLine, min(pageSize, last+1-from))}
		if asked.From <= archived {
			page.Archived = archived
		}
		if from+pageSize <= last {
			page.Next = from + pageSize
		}
		if errors.Join(err, json.NewEncoder(w).Encode(page)) != nil {
			t.Error("a page was not sent", err)
		}
	}
	first, rest := runExport(t, search, node), runExport(t, search+" --from 200008", node)
	if !strings.Contains(first.said+rest.said, "archive") {
		t.Errorf("no output names the archive: first %v, then status %d", first.err, command.Status(rest.err))
	}
}
