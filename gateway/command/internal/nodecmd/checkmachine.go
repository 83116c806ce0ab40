package nodecmd

// This file has the steps of gateway check about the node's machine: files, certificates, addresses, clock and disk.

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"gongji/consensus/raftlog"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
)

func (c *Checker) checkFiles(configFile string) {
	k, before := c.conf, c.failed
	secrets := []string{
		k.Keys.Dir, k.Keys.KEKFile, k.Keys.PassphraseFile, k.Keys.PINFile, k.Keys.OfficerPINFile, k.TLS.KeyFile,
		k.APITLS.KeyFile, k.AdminTLS.KeyFile, k.Front.KeyFile, k.National.SecretsFile, k.Kafka.TLS.KeyFile,
		k.Kafka.SASL.PasswordFile, k.Adapter.PeopleFile, k.Adapter.Postgres.ConnectionFile, k.Adapter.REST.KeyFile,
		k.Adapter.REST.Sign.SecretFile, k.Adapter.MySQL.ConnectionFile, k.Backup.S3File, k.Backup.SecondS3File,
	}
	all := append([]string{
		configFile, k.Directory.File, k.RulesFile, k.Operators.File, k.TLS.CertFile, k.TLS.CAFile, k.APITLS.CertFile,
		k.APITLS.ClientCAFile, k.AdminTLS.CertFile, k.AdminTLS.ClientCAFile, k.Front.CertFile, k.Front.ClientCAFile,
		k.Kafka.TLS.CAFile, k.Kafka.TLS.CertFile, k.Adapter.REST.CAFile, k.Adapter.REST.CertFile, k.Notices.CAFile,
		k.Traces.CAFile, k.Operators.CAFile,
	}, secrets...)
	slices.Sort(all)
	all = slices.DeleteFunc(slices.Compact(all), func(path string) bool { return path == "" })
	for _, path := range all {
		switch mode, err := readMode(path); {
		case err != nil:
			c.Report("files", finding.Fail("无法读取", "cannot be read").Show(err).
				Fix("请放入该文件，并使其属于节点的用户（chown）。", "Create the file, and make the node's user its owner (chown)."))
		case mode&0o077 != 0 && slices.Contains(secrets, path):
			c.Report("files", finding.Fail("他人可访问机密文件", "other users can access a secret file").Show(path).
				Fix("请执行 chmod go= "+path, "Run chmod go= "+path))
		case mode&0o002 != 0:
			c.Report("files", finding.Fail("任何人均可修改", "any user can modify the file").Show(path).
				Fix("请执行 chmod go-w "+path, "Run chmod go-w "+path))
		}
	}
	if c.failed == before {
		c.Report("files", finding.Pass("文件齐全，权限正确", "all files exist and secrets are private").Show(len(all)))
	}
}

// readMode opens the file, since only that tells whether this user may.
func readMode(path string) (fs.FileMode, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	info, err := f.Stat()
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, err
	}
	return info.Mode(), nil
}

func (c *Checker) checkTLS() {
	self, _ := c.conf.Peer(c.conf.NodeID)
	host, _, _ := net.SplitHostPort(self.Addr) // the configuration is valid
	issue := fmt.Sprintf("gateway region cert FOLDER %s --host %s --out DIR", self.ID, host)
	zh, en := "请核对 tls.ca_file，或重新签发："+issue, "Check tls.ca_file, or issue a new certificate: "+issue
	if end, err := c.verifyNodeCertificate(host); err != nil {
		c.Report("tls", finding.Fail("其他节点不会接受此证书", "other nodes would reject the certificate").Show(err).Fix(zh, en))
	} else {
		c.Report("tls", c.judgeEnd(host, end, zh, en))
	}
	apiHost := ""
	if u, err := url.Parse(self.API); err == nil && !c.conf.ListenAnywhere { // else it may be a proxy's
		apiHost = u.Hostname()
	}
	f := c.conf.Front
	c.checkListenerTLS("api_tls", c.conf.APITLS, apiHost)
	c.checkListenerTLS("admin_tls", c.conf.AdminTLS, "")
	c.checkListenerTLS("front", config.APITLS{CertFile: f.CertFile, KeyFile: f.KeyFile, ClientCAFile: f.ClientCAFile}, "")
}

// verifyNodeCertificate checks as the other nodes do, in both directions, and returns the first end in the chain.
func (c *Checker) verifyNodeCertificate(host string) (time.Time, error) {
	pair, err := textfile.ReadKeyPair(c.conf.TLS.CertFile, c.conf.TLS.KeyFile)
	roots, noRoots := textfile.ReadCertPool(c.conf.TLS.CAFile)
	between, noChain := textfile.ReadCertPool(c.conf.TLS.CertFile)
	if err = errors.Join(err, noRoots, noChain); err != nil {
		return time.Time{}, err
	}
	if err = c.conf.CheckNodeNames(pair.Leaf.DNSNames); err != nil {
		return time.Time{}, err
	}
	var chains [][]*x509.Certificate
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		chains, err = pair.Leaf.Verify(x509.VerifyOptions{ // of several uses in one call any would do
			DNSName: host, Roots: roots, Intermediates: between, CurrentTime: c.p.Now(), KeyUsages: []x509.ExtKeyUsage{use},
		})
		if err != nil {
			return time.Time{}, err
		}
	}
	first := slices.MinFunc(chains[0], func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return first.NotAfter, nil
}

// checkListenerTLS checks no chain: whom the listener's clients trust is not known here.
func (c *Checker) checkListenerTLS(section string, t config.APITLS, host string) {
	if t.CertFile == "" {
		return
	}
	pair, err := textfile.ReadKeyPair(t.CertFile, t.KeyFile)
	if err == nil && host != "" {
		err = pair.Leaf.VerifyHostname(host)
	}
	var clients *x509.CertPool
	if err == nil && t.ClientCAFile != "" {
		clients, err = textfile.ReadCertPool(t.ClientCAFile)
	}
	zh, en := "请在 "+section+" 中指定本机的有效证书及其私钥。", "Set a valid certificate for this host, and its key, in "+section+"."
	if err != nil {
		c.Report(section, finding.Fail("证书不可用", "the certificate cannot be used").Show(err).Fix(zh, en))
		return
	}
	c.Report(section, c.judgeEnd(t.CertFile, pair.Leaf.NotAfter, zh, en))
	if nodes, failed := textfile.ReadCertPool(c.conf.TLS.CAFile); failed == nil && nodes.Equal(clients) {
		c.Report(section, finding.Fail("客户端可冒充节点", "clients could impersonate nodes").Show(t.ClientCAFile).
			Fix("client_ca_file 请使用不同于 tls.ca_file 的签发机构。", "Use different CAs for client_ca_file and tls.ca_file."))
	}
}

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
			c.Report("peers", finding.Fail("无法解析节点的主机名", "a node's host name cannot be resolved").Show(err).
				Fix("请将其加入 DNS 或 hosts 文件，或更正 peers。", "Add the name to DNS or the hosts file, or correct peers."))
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
			return finding.Fail("无法监听", "cannot listen").Show(err).
				Fix("请在节点所在机器上检查，或更正 listen。", "Run this check on the node's own machine, or correct listen.")
		}
	}
	if len(taken) > 0 {
		return finding.Warn("端口已被占用", "ports are in use").Show(taken).
			Fix("如非本节点正在运行，请用 ss -ltnp 查找占用者。", "If this node is not running, find the process with ss -ltnp.")
	}
	return finding.Pass("端口空闲", "the ports are free")
}

func (c *Checker) checkClock() finding.Finding {
	const zh, en = "请启用时间同步服务（如 chrony）。", "Run a time service such as chrony."
	now := c.p.Now().UTC().Format(time.RFC3339)
	if c.newest != nil && c.newest.Issued().Sub(c.p.Now()) > federation.ClockSkewMax {
		return finding.Fail("时钟早于目录的签发时间", "the clock is earlier than the directory's issue time").Show(now).Fix(zh, en)
	}
	if !isClockSynchronized() {
		return finding.Warn("未发现时间同步", "no time synchronization was detected").Show(now).Fix(zh, en)
	}
	return finding.Pass("时钟已同步", "synchronized").Show(now)
}

// backupTimeout limits the test of one backup target.
const backupTimeout = 30 * time.Second

// CheckBackup reports whether the backup target is usable. It does nothing if the address is empty.
func (c *Checker) CheckBackup(ctx context.Context, address, s3File string) {
	if address == "" {
		return
	}
	if s3File == "" && backups.IsInside(address, c.conf.DataDir) {
		c.Report("backup", finding.Fail("备份目录位于 data_dir 内，会随之一同丢失",
			"the backup folder is inside data_dir, and would be lost with it").Show(address).
			Fix("请把 backup.target 设为其他存储上的目录。", "Set backup.target to a folder on other storage."))
		return
	}
	if s3File == "" && cli.IsMissing(address) { // the test would create it
		f := c.checkDisk(address)
		if f.Verdict != finding.Failed {
			f = finding.Warn("备份目录尚不存在", "the backup folder does not exist yet").Show(address).
				Fix("请挂载共享存储并创建该目录，否则节点会自行创建。",
					"Mount the shared storage and create the folder. Otherwise the node creates it.")
		}
		c.Report("backup", f)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	target, err := BackupStore{s3File}.OpenTarget(c.p, address)
	versions := false
	if err == nil {
		versions, err = target.Probe(ctx, c.conf.Region, c.conf.Backup.KeepAll)
	}
	if err != nil {
		c.Report("backup", finding.Fail("备份位置不可用", "the backup target cannot be used").Show(err).
			Fix("请按 docs/operations/backup.md 核对 backup 配置。", "Check the backup section. See docs/operations/backup.md."))
		return
	}
	f := finding.Pass("可以写入和读取", "can be written and read")
	if versions {
		f = finding.Pass("可以写入和读取，已删除的文件会保留为历史版本", "can be written and read, and keeps deleted files as versions")
	}
	c.Report("backup", f.Show(address))
}

// syncSlow is when a disk is too slow: a payment waits for several writes in a row.
const syncSlow = 100 * time.Millisecond

func (c *Checker) checkDisk(dir string) finding.Finding {
	for cli.IsMissing(dir) && dir != filepath.Dir(dir) { // the node makes what is missing
		dir = filepath.Dir(dir)
	}
	took, err := timeSync(dir)
	if err != nil {
		return finding.Fail("无法写入", "cannot be written").Show(err).
			Fix("请创建该目录，并使其属于节点的用户（chown）。", "Create the folder, and make the node's user its owner (chown).")
	}
	room, err := raftlog.MeasureRoom(dir, uint64(c.conf.Tuning.DiskReserveMiB)<<20)
	if err != nil {
		return finding.Warn("剩余空间未知", "the free space is unknown").Show(err).Fix("请用 df 查看。", "Check it with df.")
	}
	seen := c.p.Out.Sprintf("%s, %.0f %% used, %d MiB free, fsync %s", dir, 100*room.Used, room.Free>>20,
		took.Round(time.Microsecond))
	const zh, en = "请清理或扩容磁盘。", "Free some disk space, or use a larger disk."
	switch {
	case room.Full:
		return finding.Fail("磁盘已满", "the disk is full").Show(seen).Fix(zh, en)
	case room.Low:
		return finding.Warn("磁盘将满", "the disk is almost full").Show(seen).Fix(zh, en)
	case took > syncSlow:
		return finding.Warn("磁盘较慢", "the disk is slow").Show(seen).Fix("请为节点配备独占的 SSD。", "Use a dedicated SSD.")
	}
	return finding.Pass("可以写入", "writable").Show(seen)
}

func timeSync(dir string) (time.Duration, error) {
	f, err := os.CreateTemp(dir, ".check-*")
	if err != nil {
		return 0, err
	}
	began := time.Now()
	_, err = f.WriteString("gateway check\n")
	err = errors.Join(err, f.Sync())
	return time.Since(began), errors.Join(err, f.Close(), os.Remove(f.Name()))
}
