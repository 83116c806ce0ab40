package backup

// This file keeps two new regions from choosing the same target, before either has written a backup to it.

import (
	"bytes"
	"context"

	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// reservedKey has the code of the region that was set up with the target. Lists skip it, like the test files.
const reservedKey = checkPrefix + "region"

// Reserve records that a new region will use the target. It fails if another region has reserved it.
func (t *Target) Reserve(ctx context.Context, region string) error {
	_, err := callDetached(ctx, t, func() (bool, error) {
		var owner bytes.Buffer
		if err := ignoreMissing(t.store.getFile(ctx, reservedKey, &owner, textfile.SmallMax)); err != nil {
			return false, err
		}
		switch owner.String() {
		case "":
			return true, t.putBytes(ctx, reservedKey, []byte(region))
		case region:
			return false, nil
		}
		return false, bilingual.Errorf("%s was chosen for region %q: give each region its own backup.target. "+
			"If that choice was a mistake, delete the file %s there",
			"%s 已被统筹区 %q 选用：请为每个统筹区设置单独的 backup.target。如果那次选用有误，请删除其中的文件 %s",
			t.address, owner.String(), reservedKey)
	})
	return err
}
