package authority

// This file has the commands that change a draft of the federation's directory. Signing and publishing are in
// directorysign.go.

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/internal/support/textfile"
	trusted "gongji/gateway/trust"
)

// DraftMax bounds a draft, in bytes: the longest text of a directory, with indentation.
const DraftMax = 2 * federation.DirectoryTextMax

// DirectoryCommands are the commands of the federation's office, and of the regions that send it their public keys.
type DirectoryCommands struct {
	RootKey     dirRootKey     `cmd:"" help:"Create a root key, and print its public key for the roots file."`
	Offer       dirOffer       `cmd:"" help:"Print a region's offer: its code, name and public keys."`
	Init        dirInit        `cmd:"" help:"Create the draft of the first version."`
	Renew       dirRenew       `cmd:"" help:"Set a new expiry date in a draft, or start the next version."`
	AddRegion   dirAdd         `cmd:"" help:"Add a region from its offer."`
	Rotate      dirRotate      `cmd:"" help:"Add a region's new keys next to its old ones."`
	Pause       dirPause       `cmd:"" help:"Pause a region. New holds are blocked, and other work continues."`
	Resume      dirResume      `cmd:"" help:"Open a pilot region, or reopen a paused one."`
	CloseRegion dirClose       `cmd:"" help:"Close a region. New holds are blocked, and other work continues."`
	SetProtocol dirSetProtocol `cmd:"" help:"Give inboxes to regions that have none."`
	Alias       dirAlias       `cmd:"" help:"Change a region's codes, subject, clearing role or bank account."`
	Contact     dirContact     `cmd:"" help:"Set or remove a region's duty contact."`
	OpenPair    dirOpenPair    `cmd:"" help:"Allow payments between two regions."`
	ClosePair   dirEndPair     `cmd:"" help:"Set the last day of payments between two regions."`
	PrunePairs  dirPrunePairs  `cmd:"" help:"Remove the pair entries that regions with inboxes do not need."`
	PruneKeys   dirPruneKeys   `cmd:"" help:"Remove expired keys and CA certificates."`
	Revoke      dirRevoke      `cmd:"" help:"Revoke one key or all keys of a region."`
	Certify     dirCertify     `cmd:"" help:"Add the certificate of a region's key."`
	Trust       dirTrust       `cmd:"" help:"Add CA certificates and revocation lists."`
	Sign        dirSign        `cmd:"" help:"Sign a draft or a partly signed directory with one root key."`
	Publish     dirPublish     `cmd:"" help:"Publish a signed directory to Kafka or to a file."`
	Show        dirShow        `cmd:"" help:"Print a draft or a directory, and what expires soon."`
	Verify      dirVerify      `cmd:"" help:"Verify signatures, expiry and version order, and print the changes."`
}

// draftFile is the draft that a command changes. If the file does not exist, the draft begins as the version after
// Previous, with a renewed validity.
type draftFile struct {
	Draft    string `required:"" placeholder:"FILE" help:"Draft file. If it is missing, it is created from --previous."`
	Previous string `placeholder:"FILE" help:"Current signed directory, on which the draft is based."`
}

// changeDraft reads the draft, changes it, writes it back, and prints a line for each change. If all
// members have inboxes, it also drops expired keys. It refuses a change that leaves too little room in the directory.
// The first version gets a clearing center as soon as a member can be one.
func (f *draftFile) changeDraft(p *cli.Program, change func(d *federation.DirectoryData) error) error {
	d, err := f.readDraft(p)
	if err != nil {
		return err
	}
	before, err := root.Encode(d)
	if err != nil {
		return err
	}
	if err = f.renewIfNew(&d); err != nil {
		return err
	}
	if err = root.KeepRootChain(&d, change); err != nil {
		return err
	}
	named, err := root.NameFirstCenter(&d)
	if err != nil {
		return err
	}
	old, err := root.Decode(before)
	if err != nil {
		return err
	}
	dropExpired(&d)
	text, err := root.Encode(d)
	if err = cmp.Or(err, root.CheckRoom(old, d)); err != nil {
		return err
	}
	if err = cli.ReplaceFile(f.Draft, text, cli.PublicMode); err != nil {
		return err
	}
	return errors.Join(printLines(p, append(root.Changes(old, d), named...)), p.Print(
		"%s: draft of version %d. Sign it when it is complete / 第 %d 版草稿，完成后请签名\n", f.Draft, d.Version, d.Version))
}

// printLines prints what a directory says, or what changes in it.
func printLines(p *cli.Program, lines []root.Line) error {
	var err error
	for _, l := range lines {
		err = errors.Join(err, p.Print("%s\n", p.Out.SayPair(l.EN, l.ZH)))
	}
	return err
}

func (f *draftFile) readDraft(p *cli.Program) (federation.DirectoryData, error) {
	if d, err := cli.ParseFile(f.Draft, DraftMax, root.Decode); !errors.Is(err, fs.ErrNotExist) {
		return d, err
	}
	if f.Previous == "" {
		return federation.DirectoryData{}, cli.Errorf(
			"%s does not exist: run gateway directory init, or specify the current directory with --previous", f.Draft)
	}
	d, err := cli.ReadDirectory(f.Previous)
	if err != nil {
		return federation.DirectoryData{}, err
	}
	return root.Next(d, p.Now(), time.Time{}), nil
}

type dirInit struct {
	Draft string `required:"" placeholder:"FILE" help:"Draft file to create. It must not exist."`
	Days  int    `default:"180" help:"Days until the directory expires."`
}

// Run writes the first draft.
func (c *dirInit) Run(p *cli.Program) error {
	if _, err := os.Stat(c.Draft); err == nil {
		return cli.Errorf("%s already exists: continue with that draft, or remove it", c.Draft)
	}
	expires, err := p.DaysFromNow(c.Days, 10*cli.YearDays)
	if err != nil {
		return err
	}
	text, err := root.Encode(root.Begin(p.Now(), expires))
	if err != nil {
		return err
	}
	if err = cli.ReplaceFile(c.Draft, text, cli.PublicMode); err != nil {
		return err
	}
	return p.Print("%s: draft of version 1, expires %s. Add regions next / 第 1 版草稿，请添加成员\n",
		c.Draft, expires.UTC().Format(time.RFC3339))
}

type dirAdd struct {
	draftFile

	Offer string `required:"" placeholder:"FILE" help:"The region's offer, from gateway directory offer."`
	Open  bool   `help:"Add the region as open, not as a pilot."`
}

// Run adds a region.
func (c *dirAdd) Run(p *cli.Program) error {
	m, err := cli.ParseFile(c.Offer, DraftMax, root.DecodeMember)
	if err != nil {
		return err
	}
	if m.State = federation.MemberPilot; c.Open {
		m.State = federation.MemberOpen
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error { return root.AddRegion(d, m) })
}

type dirRotate struct {
	draftFile

	Offer   string `required:"" placeholder:"FILE" help:"The region's offer with its new keys."`
	Overlap int    `default:"30" help:"Days for which the replaced keys stay valid. 0: until they expire."`

	NotBefore string `placeholder:"WHEN" help:"When the new keys become valid: 24h, or 2027-01-05T10:00:00+08:00."`
}

// Run lists new keys.
func (c *dirRotate) Run(p *cli.Program) error {
	m, err := cli.ParseFile(c.Offer, DraftMax, root.DecodeMember)
	if err != nil {
		return err
	}
	start, err := c.applyStart(p.Now(), m.Keys)
	if err != nil {
		return err
	}
	var end time.Time
	if c.Overlap > 0 {
		end = start.AddDate(0, 0, c.Overlap)
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		m.Keys = withoutRetiredKeys(d, m)
		if c.NotBefore != "" {
			if failed := requireKeysUntil(d, m, p.Now(), start); failed != nil {
				return failed
			}
		}
		return root.Rotate(d, m.Code, m.Keys, end)
	})
}

// applyStart gives the offered keys the start that --not-before names, and returns it. Without the flag it returns now.
func (c *dirRotate) applyStart(now time.Time, keys []federation.Key) (time.Time, error) {
	if c.NotBefore == "" {
		return now, nil
	}
	start, err := time.Parse(time.RFC3339, c.NotBefore)
	if wait, failed := time.ParseDuration(c.NotBefore); failed == nil {
		start, err = now.Add(wait), nil
	}
	if err != nil || start.Before(now) {
		return now, cli.UsageErrorf("--not-before must be a duration such as 24h, or a future time such as " +
			"2027-01-05T10:00:00+08:00 / --not-before 应为时长（如 24h）或将来的时间")
	}
	for i := range keys {
		if !start.Before(keys[i].NotAfter) {
			return now, cli.RefuseWith("key %s expires before --not-before: choose an earlier time",
				"密钥 %s 在 --not-before 之前到期：请选择更早的时间", keys[i].ID)
		}
		keys[i].NotBefore = start.UTC().Truncate(time.Second)
	}
	return start, nil
}

// requireKeysUntil refuses a start before which the region would have no valid key of an offered use.
func requireKeysUntil(d *federation.DirectoryData, offer federation.Member, now, start time.Time) error {
	at := slices.IndexFunc(d.Members, func(m federation.Member) bool { return m.Code == offer.Code })
	if at < 0 || !start.After(now) {
		return nil // root.Rotate refuses an unknown region
	}
	for _, k := range offer.Keys {
		if !slices.ContainsFunc(d.Members[at].Keys, func(old federation.Key) bool {
			return old.Use == k.Use && !old.Revoked && !old.NotAfter.Before(start)
		}) {
			return cli.RefuseWith("%s has no %s key that is valid until --not-before: choose an earlier time, or 0s",
				"%s 没有可用至 --not-before 的 %s 密钥：请选择更早的时间或 0s", offer.Code, k.Use)
		}
	}
	return nil
}

type dirRegion struct {
	draftFile

	Region string `arg:"" help:"Region code."`
}

func (c *dirRegion) setState(p *cli.Program, state federation.MemberState) error {
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		return root.SetState(d, federation.Region(c.Region), state)
	})
}

type (
	dirPause  struct{ dirRegion }
	dirResume struct{ dirRegion }
)

// Run pauses a region.
func (c *dirPause) Run(p *cli.Program) error { return c.setState(p, federation.MemberPaused) }

// Run opens a region.
func (c *dirResume) Run(p *cli.Program) error { return c.setState(p, federation.MemberOpen) }

type dirOpenPair struct {
	draftFile

	A     string `arg:"" help:"Region code."`
	B     string `arg:"" help:"Region code. all: every member with which the first region was never open."`
	From  string `placeholder:"DAY" help:"First day in Beijing time, such as 2026-12-01. Default: today."`
	Until string `placeholder:"DAY" help:"Last day. Default: no limit."`
}

// allMembers stands for the other members in open-pair and in --with.
const allMembers = "all"

func checkDay(name, day string) error {
	if _, err := time.Parse(time.DateOnly, day); err != nil {
		return cli.UsageErrorf("--%s must be a date such as 2026-12-01, not %q", name, day)
	}
	return nil
}

// Run opens a pair.
func (c *dirOpenPair) Run(p *cli.Program) error {
	if c.B == allMembers && c.From+c.Until != "" {
		return cli.UsageErrorf("all cannot be combined with --from or --until / all 不能与 --from 或 --until 同用")
	}
	c.From = cmp.Or(c.From, p.ChinaDay(0))
	if err := checkDay("from", c.From); err != nil {
		return err
	}
	if c.Until != "" {
		if err := checkDay("until", c.Until); err != nil {
			return err
		}
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		if c.B == allMembers {
			return root.OpenAll(d, federation.Region(c.A), c.From)
		}
		return root.OpenPair(d, federation.Pair{
			A: federation.Region(c.A), B: federation.Region(c.B), From: c.From, Until: c.Until,
		})
	})
}

type dirEndPair struct {
	draftFile

	A    string `arg:"" help:"Region code."`
	B    string `arg:"" help:"Region code."`
	Last string `placeholder:"DAY" help:"Last day. Default: yesterday, which closes the pair immediately."`
}

// Run closes a pair.
func (c *dirEndPair) Run(p *cli.Program) error {
	c.Last = cmp.Or(c.Last, p.ChinaDay(-1))
	if err := checkDay("last", c.Last); err != nil {
		return err
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		return root.ClosePair(d, federation.Region(c.A), federation.Region(c.B), c.Last)
	})
}

type dirRevoke struct {
	draftFile

	Region string `arg:"" help:"Region code."`
	Key    string `placeholder:"ID" xor:"which" help:"The key to revoke."`
	All    bool   `xor:"which" help:"Revoke all keys, so that the region can neither send nor receive."`
	From   string `placeholder:"FILE" help:"Older directory that lists signing keys which have been dropped since."`
}

// Run revokes.
func (c *dirRevoke) Run(p *cli.Program) error {
	if c.Key == "" && !c.All {
		return cli.UsageErrorf("specify the key with --key, or use --all")
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		if c.From == "" {
			return root.Revoke(d, federation.Region(c.Region), c.Key)
		}
		older, err := cli.ReadDirectory(c.From)
		if err != nil {
			return err
		}
		return root.RevokeDropped(d, older, federation.Region(c.Region), c.Key)
	})
}

type dirCertify struct {
	draftFile

	Region      string `arg:"" help:"Region code."`
	Key         string `placeholder:"ID" help:"Key to certify. Default: the key in the certificate."`
	Certificate string `required:"" placeholder:"FILE" help:"Certificate, PEM or DER."`
}

// Run lists a certificate.
func (c *dirCertify) Run(p *cli.Program) error {
	der, err := readDER(c.Certificate)
	if err != nil {
		return err
	}
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		region := federation.Region(c.Region)
		id, failed := c.findKey(d, der)
		if failed == nil {
			failed = root.Certify(d, region, id, der)
		}
		if failed != nil {
			return failed
		}
		return limitKeyValidity(d, region, id, der)
	})
}

type dirTrust struct {
	draftFile

	Authority []string `placeholder:"FILE" help:"CA certificate, PEM or DER."`
	CRL       []string `placeholder:"FILE" help:"Revocation list of a CA, PEM or DER."`
}

// Run lists authorities and revocation lists. A list replaces the older list of the same authority.
func (c *dirTrust) Run(p *cli.Program) error {
	var authorities [][]byte
	for _, path := range c.Authority {
		der, err := readDER(path)
		if err != nil {
			return err
		}
		authorities = append(authorities, der)
	}
	lists, err := keycmd.ReadAllBlocks(c.CRL, keycmd.PEMList)
	if err != nil {
		return err
	}
	inside, outside := splitLists(lists)
	return c.changeDraft(p, func(d *federation.DirectoryData) error {
		root.Trust(d, authorities, inside)
		trusted.DropOldLists(emm.New(), d)
		failed := cmp.Or(checkListsKept(d, inside), root.CheckTrust(d))
		for _, der := range outside {
			failed = errors.Join(failed, applyOutsideList(p, d, der))
		}
		return failed
	})
}

// readDER reads one object, in PEM, in Base64 or as it is.
func readDER(path string) ([]byte, error) {
	text, err := textfile.Read(path, federation.DirectoryMax)
	if err != nil {
		return nil, err
	}
	blocks := keycmd.DecodeBlocks(text, "")
	if len(blocks) == 0 {
		return nil, cli.Errorf("%s is neither PEM nor DER", path)
	}
	return blocks[0].Bytes, nil
}
