package archive

// This file remembers which files of a folder cannot be read, and words the error for requests that need them.

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/support/lists"
)

// Faults connects the readers of a folder with the Archivist that repairs it. The zero value is ready for use.
type Faults struct {
	mu          sync.Mutex
	suspects    map[string]bool // files that a read has failed on since the last check of the folder
	unavailable []string        // files that the last check of the folder has found missing
}

// ListUnavailable returns the sorted names of the files that this node needs and cannot read.
func (d *Faults) ListUnavailable() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return lists.Distinct(slices.AppendSeq(slices.Clone(d.unavailable),
		maps.Keys(d.suspects)))
}

func (d *Faults) addSuspect(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.suspects == nil {
		d.suspects = map[string]bool{}
	}
	d.suspects[name] = true
}

func (d *Faults) listSuspects() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return lists.Keys(d.suspects)
}

// recordCheck stores the result of a check that has examined the given suspects.
func (d *Faults) recordCheck(examined, unavailable []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range examined {
		delete(d.suspects, name)
	}
	d.unavailable = unavailable
}

// explainFault returns the error for a file, named as kind/name, that a request needs.
func explainFault(region federation.Region, node, name string, cause error) error {
	en, zh := "cannot be read", "无法读取"
	switch {
	case errors.Is(cause, fs.ErrNotExist):
		en, zh = "is missing", "缺失"
	case errors.Is(cause, table.ErrCorrupted), errors.Is(cause, ErrArchive):
		en, zh = "is corrupted", "已损坏"
	}
	fix := "The node copies it from another node. If none has it, the region's operators must copy it from a backup"
	fixZH := "节点会从其他节点复制；如果所有节点都没有，请统筹区操作员从备份复制该文件"
	if strings.HasSuffix(name, monthIndexSuffix) || strings.HasSuffix(name, indexSuffix) {
		fix, fixZH = "The node rebuilds this index as soon as it has the archives that the index covers",
			"节点具备此索引涵盖的全部归档后会自动重建索引"
	}
	return code.RefuseWith(code.ArchiveUnavailable, "",
		fmt.Sprintf("The file %s on node %s of region %s %s. %s (docs/operations/evidence.md). Then retry the same request.",
			name, node, region, en, fix),
		fmt.Sprintf("统筹区 %s 节点 %s 上的文件 %s %s。%s（见 docs/operations/evidence.zh-CN.md），之后请用同一请求重试。",
			region, node, name, zh, fixZH))
}
