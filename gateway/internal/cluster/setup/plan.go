package setup

// This file has the plan that two officers approve, and what a region imports from it.

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
	"gongji/internal/bilingual"
)

// Approvers is the number of people who must approve a plan.
const Approvers = 2

// SharePurpose is the purpose of the envelope in an Approval.
const SharePurpose = "gongji restore share v1"

func tell(en, zh string) bilingual.Text { return bilingual.Text{EN: en, ZH: zh} }

// Plan describes a new or restored region. It contains no secret, and anybody who reaches the founder can read it.
type Plan struct {
	Region string     `json:"region"`
	Nodes  []Node     `json:"nodes"` // the founder is first
	Keys   []NodeKeys `json:"keys"`  // in the same order; without public keys until the node has joined
	Names  []string   `json:"names"` // further host names in every node's certificate

	Invitation string     `json:"invitation,omitempty"` // fingerprint
	Request    string     `json:"request,omitempty"`    // fingerprint of the join request
	CA         []byte     `json:"ca,omitempty"`         // the root of the nodes' certificates, PEM
	People     []Person   `json:"people,omitempty"`
	Platforms  []Platform `json:"platforms,omitempty"`
	Core       string     `json:"core,omitempty"`
	Backup     string     `json:"backup,omitempty"`
	Files      string     `json:"files,omitempty"`   // digest of the configuration and its files
	Content    []byte     `json:"content,omitempty"` // digest of the Content

	// ApprovesImports has no effect, but the digest of a stored plan of release 0.6.0 covers it.
	ApprovesImports bool `json:"approves_imports,omitempty"`

	Restore *Restore     `json:"restore,omitempty"`
	Holders []kit.Holder `json:"holders,omitempty"` // of the recovery keys that open the backup
}

// Person is one of the first operators.
type Person struct {
	Name     string        `json:"name"`
	Role     operator.Role `json:"role"`
	Public   []byte        `json:"public"`
	Recovery []byte        `json:"recovery,omitempty"`
	Card     []byte        `json:"card,omitempty"` // operator.Card.Digest
}

// Fingerprint is the one that the person saw at the enrollment.
func (p Person) Fingerprint(d crypto.Digester) string {
	return papers.Fingerprint(d, slices.Concat(p.Public, p.Card))
}

// Platform is one of the first platforms.
type Platform struct {
	Name        string   `json:"name"`
	Roles       []string `json:"roles"`
	Fingerprint string   `json:"fingerprint"` // of its request
	TLS         []byte   `json:"tls"`

	Institutions []string `json:"institutions,omitempty"`
}

// Restore says which backup is restored.
type Restore struct {
	From       string `json:"from"`
	Name       string `json:"name,omitempty"`
	Index      uint64 `json:"index,omitempty"`
	Before     string `json:"before,omitempty"`
	Unsigned   bool   `json:"unsigned,omitempty"`
	Incomplete bool   `json:"incomplete,omitempty"`
	Practice   bool   `json:"practice,omitempty"`
	Target     string `json:"target,omitempty"` // replaces backup.target

	Quiet backup.Mark `json:"quiet,omitzero"` // from AwaitQuiet; a plan does not have it
	// Former has the targets that Target replaces, with S3 settings in the node's folder. A plan does not have it.
	Former []backup.Former `json:"former,omitempty"`
}

// RestoredFile is the file with Restored in the data_dir of a node whose restore two people have approved.
const RestoredFile = "restore-approved"

// Restored lets the leader begin the recovery without a further approval.
type Restored struct {
	Approvers []string `json:"approvers"`
	Directory uint64   `json:"directory"` // the newest version that the founder has found
	Events    []Event  `json:"events"`

	Quiet backup.Mark `json:"quiet"` // backup.target must still have it when the recovery begins
}

// approvalLife keeps an abandoned restore that starts much later from fencing a region that has returned meanwhile.
const approvalLife = 24 * time.Hour

// IsValid reports whether two people have approved the restore, and the last of them recently.
func (r *Restored) IsValid(now time.Time) bool {
	isRecent := func(e Event) bool { return e.What == planApproved && now.Sub(e.At) < approvalLife }
	return len(slices.Compact(slices.Clone(r.Approvers))) >= Approvers && slices.ContainsFunc(r.Events, isRecent)
}

const planApproved = "plan_approved"

// Digest identifies the plan.
func (p *Plan) Digest(d crypto.Digester) []byte {
	text, _ := json.Marshal(p) //nolint:errchkjson // these types cannot fail
	sum := d.Sum([]byte("gongji setup plan v1\x00"), text)
	return sum[:]
}

// Message is what an officer signs.
func (p *Plan) Message(d crypto.Digester) []byte {
	return append([]byte("gongji setup approval v1\x00"), p.Digest(d)...)
}

// Missing returns the nodes that have not joined.
func (p *Plan) Missing() []string {
	var ids []string
	for _, k := range p.Keys {
		if len(k.TLS) == 0 {
			ids = append(ids, k.ID)
		}
	}
	return ids
}

// Check is one fingerprint that an approver must type.
type Check struct {
	Of          bilingual.Text
	Fingerprint string
}

// Checks returns the fingerprints of the invitation, if there is one, and of each node.
func (p *Plan) Checks(d crypto.Digester) []Check {
	var all []Check
	if p.Invitation != "" {
		all = append(all, Check{tell("the invitation", "邀请函"), p.Invitation})
	}
	for _, k := range p.Keys {
		all = append(all, Check{bilingual.Format("node %s", "节点 %s", k.ID), k.Fingerprint(d)})
	}
	return all
}

// Compare rejects typed fingerprints, in any order, unless they are exactly those of Checks.
func (p *Plan) Compare(d crypto.Digester, typed []string) error {
	checks := p.Checks(d)
	for _, c := range checks {
		if !slices.ContainsFunc(typed, func(t string) bool { return papers.TidyFingerprint(t) == c.Fingerprint }) {
			return refuse(WrongFingerprint, "The fingerprint of %s does not match, so nothing was approved. Check for a "+
				"typing error. If there is none, somebody has used another key: do not approve.",
				"%s的指纹不符，未作批准。请检查是否输错；如未输错，说明有人使用了其他密钥，请勿批准。", c.Of)
		}
	}
	if len(typed) != len(checks) {
		return refuse(WrongFingerprint, "The plan has %d fingerprints, but %d were given. Check the list of nodes.",
			"方案共有 %d 个指纹，实际输入了 %d 个。请核对节点列表。", len(checks), len(typed))
	}
	return nil
}

// Approval is one person's approval. It has a signature for a new region, and a share for a restore.
type Approval struct {
	Name      string          `json:"name"` // empty for the offline recovery key
	Plan      []byte          `json:"plan"` // digest
	Typed     []string        `json:"typed"`
	Signature []byte          `json:"signature,omitempty"`
	Share     papers.Envelope `json:"share,omitzero"` // for the founder's key
}

func (p *Plan) isSignedBy(suite crypto.Suite, a *Approval, public []byte) bool {
	v, err := suite.Verifier(public)
	return err == nil && v.Verify(p.Message(suite), a.Signature) == nil
}

// Progress is the founder's response to a request for the plan, and to an approval.
type Progress struct {
	Plan    Plan           `json:"plan"`
	Waiting bilingual.Text `json:"waiting,omitzero"`

	Addresses AddressResult `json:"addresses,omitzero"`
	Request   []byte        `json:"request,omitempty"` // the join request; the plan has only its fingerprint
}

// Content is what a new region imports. It is not public, because a registration has the hash of a passphrase.
type Content struct {
	Staff        []admin.Enrollment   `json:"staff"` // including the officers
	Recovery     []access.RecoveryKey `json:"recovery"`
	Issuer       access.SealedSecret  `json:"issuer"`
	Institutions []admin.Institution  `json:"institutions,omitempty"`

	SafeEncrypted bool `json:"safe_encrypted,omitempty"`
}

// File is the file that the setting setup_file names.
type File struct {
	Plan      Plan       `json:"plan"`
	Approvals []Approval `json:"approvals"`
	Content   []byte     `json:"content"` // JSON
	Events    []Event    `json:"events"`
}

var errUnapproved = bilingual.Errorf("setup_file is not approved by two security officers of this region: add an "+
	"approver who is missing with gateway operators add, or see docs/operations/setup.md#start-again",
	"setup_file 未经本统筹区两名安全管理员批准：请用 gateway operators add 添加缺少的批准人，或参阅 docs/operations/setup.md 的“重新开始”")

// Verify returns the content and the names of two approvers, if two of the region's officers have approved it. officers
// has their public keys by name.
func (f *File) Verify(suite crypto.Suite, region string, officers map[string][]byte) (Content, []string, error) {
	var c Content
	var names []string
	for i := range f.Approvals {
		if a := &f.Approvals[i]; !slices.Contains(names, a.Name) && f.Plan.isSignedBy(suite, a, officers[a.Name]) {
			names = append(names, a.Name)
		}
	}
	if sum := suite.Sum(f.Content); len(names) < Approvers || f.Plan.Region != region ||
		!bytes.Equal(sum[:], f.Plan.Content) {
		return c, nil, errUnapproved
	}
	err := json.Unmarshal(f.Content, &c)
	return c, names, err
}
