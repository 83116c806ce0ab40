package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
)

// TestOlderBackupSurvivesRepeatedOrder: an order deletes an archive that a backup lists. The region
// is then restored from a still older backup, and signs the order again without that archive. The first backup must
// still verify.
func TestOlderBackupSurvivesRepeatedOrder(t *testing.T) {
	t.Parallel()
	for _, orders := range [][]uint64{{1}, {1, 0}} {
		t.Run(fmt.Sprint("orders=", len(orders)), func(t *testing.T) {
			withSite(t, func(s *site) {
				m, err := s.newNode("a", 10, generation(0)).take(true)
				must(s.t, err)
				m.Archives = append(m.Archives, backup.File{
					Name: archive.KindPayments + "/" + archive.PaymentsName(1), SHA256: m.State[0].SHA256,
				})
				<-time.After(time.Hour)
				o := s.signOrder()
				for i, through := range orders {
					o.Payments.Through = through
					name := filepath.Join(s.dir, "deletions", strconv.Itoa(i)+".json")
					must(s.t, makeFile(name), os.WriteFile(name, o.Encode(), 0o600))
				}
				s.Trust.AcceptsUnsigned = true // because the test has edited the manifest
				must(s.t, s.Verify(s.t.Context(), m))
			})
		})
	}
}
