package nodecmd

// This file has the steps of gateway check about the node's machine: addresses, clock, backup target and disk.

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"gongji/consensus/raftlog"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
)

// lookupTimeout bounds the wait for the names of all nodes.
const lookupTimeout = 10 * time.Second

// checkAddresses calls no other node: before the first start none listens.
func (c *Checker) checkAddresses(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	c.Report("listen", checkListeners(ctx, c.conf.Listen))
	for _, peer := range c.conf.Peers {
		host, _, _ := net.SplitHostPort(peer.Addr) // the configuration is valid
		if _, err := net.DefaultResolver.LookupHost(ctx, host); err != nil {
			c.Report("peers", finding.Fail("a node's host name cannot be resolved", "无法解析节点的主机名").Show(err).
				Fix("Add the name to DNS or the hosts file, or correct peers.", "请将其加入 DNS 或 hosts 文件，或更正 peers。"))
		}
	}
}

func checkListeners(ctx context.Context, at config.Listen) finding.Finding {
	var taken []string
	for _, addr := range []string{at.API, at.Admin, at.Peer, at.APIFront} {
		if addr == "" {
			continue
		}
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
		if err == nil {
			err = l.Close()
		}
		if errors.Is(err, syscall.EADDRINUSE) {
			taken = append(taken, addr)
		} else if err != nil {
			return finding.Fail("cannot listen", "无法监听").Show(err).
				Fix("Run this check on the node's own machine, or correct listen.", "请在节点所在机器上检查，或更正 listen。")
		}
	}
	if len(taken) > 0 {
		return finding.Warn("ports are in use", "端口已被占用").Show(taken).
			Fix("If this node is not running, find the process with ss -ltnp.", "如非本节点正在运行，请用 ss -ltnp 查找占用者。")
	}
	return finding.Pass("the ports are free", "端口空闲")
}

func (c *Checker) checkClock() finding.Finding {
	const zh, en = "请启用时间同步服务（如 chrony）。", "Run a time service such as chrony."
	now := c.p.Now().UTC().Format(time.RFC3339)
	if c.newest != nil && c.newest.Issued().Sub(c.p.Now()) > federation.ClockSkewMax {
		return finding.Fail("the clock is earlier than the directory's issue time", "时钟早于目录的签发时间").Show(now).Fix(en, zh)
	}
	if !isClockSynchronized() {
		return finding.Warn("no time synchronization was detected", "未发现时间同步").Show(now).Fix(en, zh)
	}
	return finding.Pass("synchronized", "时钟已同步").Show(now)
}

// backupTimeout limits the test of one backup target.
const backupTimeout = 30 * time.Second

// CheckBackup reports whether the backup target is usable. It does nothing if the address is empty.
func (c *Checker) CheckBackup(ctx context.Context, address, s3File string) {
	if address == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	target, err := BackupStore{s3File}.OpenTarget(c.p, address)
	if err == nil {
		anchor := backups.Anchor{Target: target, DataDir: c.conf.DataDir, Second: address == c.conf.Backup.SecondTarget}
		err = anchor.CheckNoted(ctx)
	}
	if f := fitness.JudgeBackup(c.conf, address, err); f.Verdict == finding.Failed {
		c.Report("backup", f)
		return
	}
	if s3File == "" && cli.IsMissing(address) { // the test would create it
		f := c.checkDisk(address)
		if f.Verdict != finding.Failed {
			f = finding.Warn("the backup folder does not exist yet", "备份目录尚不存在").Show(address).
				Fix("Mount the shared storage and create the folder. Otherwise the node creates it.",
					"请挂载共享存储并创建该目录，否则节点会自行创建。")
		}
		c.Report("backup", f)
		return
	}
	versions, err := target.Probe(ctx, c.conf.Region, c.conf.Backup.KeepAll)
	f := fitness.JudgeBackup(c.conf, address, err)
	if err == nil && versions {
		f = finding.Pass("can be written and read, and keeps deleted files as versions", "可以写入和读取，已删除的文件会保留为历史版本").
			Show(address)
	}
	c.Report("backup", f)
}

// syncSlow is when a disk is too slow: a payment waits for several writes in a row.
const syncSlow = 100 * time.Millisecond

func (c *Checker) checkDisk(dir string) finding.Finding {
	dir, took, f := fitness.TryFolder(c.conf, dir)
	if f.Verdict == finding.Failed {
		return f
	}
	room, err := raftlog.MeasureRoom(dir, uint64(c.conf.Tuning.DiskReserveMiB)<<20)
	if err != nil {
		return finding.Warn("the free space is unknown", "剩余空间未知").Show(err).Fix("Check it with df.", "请用 df 查看。")
	}
	seen := c.p.Out.Sprintf("%s, %.0f %% used, %d MiB free, fsync %s", dir, 100*room.Used, room.Free>>20,
		took.Round(time.Microsecond))
	const zh, en = "请清理或扩容磁盘。", "Free some disk space, or use a larger disk."
	switch {
	case room.Full:
		return finding.Fail("the disk is full", "磁盘已满").Show(seen).Fix(en, zh)
	case room.Low:
		return finding.Warn("the disk is almost full", "磁盘将满").Show(seen).Fix(en, zh)
	case took > syncSlow:
		return finding.Warn("the disk is slow", "磁盘较慢").Show(seen).Fix("Use a dedicated SSD.", "请为节点配备独占的 SSD。")
	}
	return finding.Pass("writable", "可以写入").Show(seen)
}
