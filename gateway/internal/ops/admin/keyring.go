package admin

// This file lists the region's keys for security officers, by id and never their content, and destroys a key when two
// officers agree.

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	keyOrderMax     = 1 << 10 // bytes of a body
	backupKeyWithin = 5 * time.Second
)

// listKeys lists the keys that this node works with.
func (s *Server) listKeys(http.ResponseWriter, *http.Request) (any, error) {
	out := admin.Keyring{Keys: []admin.Key{}}
	for _, use := range rotate.KeyUses() {
		ids, err := s.Keys.IDs(use)
		if err != nil {
			return nil, refuseWith(code.Timeout, "The region's keys are unavailable. Check the key module or the key folder.",
				"本统筹区的密钥暂不可用，请检查密钥模块或密钥目录。")
		}
		for _, id := range ids {
			out.Keys = append(out.Keys, admin.Key{ID: id, Use: string(use), NeededFor: s.keyNeededFor(use, id)})
		}
	}
	return out, nil
}

// listNodeKeys lists the signing and encryption keys of every member.
func (s *Server) listNodeKeys(_ http.ResponseWriter, q *http.Request) (any, error) {
	// An up-to-date read shows that this node knows all members.
	if _, err := readView(q.Context(), s, ledger.View.Keys); err != nil {
		return nil, err
	}
	return s.NodeKeys(q.Context()), nil
}

// neededCurrent: the key is the newest of its use at this node. All other reasons come from the region's state.
const neededCurrent = "current"

// neededBackup: a backup target may need the data key to open its backup key.
const neededBackup = "backup"

// isBackupKeyKept wraps the backup keys under the active data key, and reports whether that has succeeded.
func (s *Server) isBackupKeyKept(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, backupKeyWithin)
	defer cancel()
	err := s.Shipper.KeepKeys(ctx)
	if err != nil {
		s.Logger.WarnContext(ctx, "failed to store the backup key; a data key cannot be destroyed",
			slog.String("error", err.Error()))
	}
	return err == nil
}

// keyNeededFor returns why a key cannot be destroyed; empty if it can.
func (s *Server) keyNeededFor(use crypto.Use, id string) string {
	state := s.Ledger.InForce()
	if why := state.KeyNeededFor(string(use), id, s.Now()); why != "" {
		return why
	}
	if use == crypto.UseToken || use == crypto.UseData || use == crypto.UseEvidence {
		if inForce, err := s.Vault.KeyInForce(use); err != nil || inForce == id { // the state may name none yet
			return ledger.NeededInForce
		}
	}
	if current, err := s.Keys.Current(use); err != nil || current == id {
		return neededCurrent
	}
	return ""
}

// useOf finds the use of a key.
func (s *Server) useOf(id string) (crypto.Use, error) {
	for _, use := range rotate.KeyUses() {
		ids, err := s.Keys.IDs(use)
		if err != nil {
			return "", err
		}
		if slices.Contains(ids, id) {
			return use, nil
		}
	}
	return "", crypto.ErrNoKey
}

// destroyKey orders the destruction of a key on every node of the region. The body must repeat the id, because a
// destruction cannot be undone.
func (s *Server) destroyKey(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.DestructionOrder
	if err := readBody(w, q, keyOrderMax, &in); err != nil {
		return nil, err
	}
	id := q.PathValue("id")
	if in.ID != id || !(crypto.Order{Who: "x", Reason: in.Reason}).Valid() {
		return nil, refuseInvalid("The request body must repeat the key ID and give a reason.",
			"请求体须重复密钥标识并注明原因。")
	}
	use, err := s.useOf(id)
	known := s.Ledger.InForce().Destructions[id]
	switch {
	case err != nil && known != nil:
		use = crypto.Use(known.Use)
	case errors.Is(err, crypto.ErrNoKey):
		return nil, refuseWith(code.NotFound, "This node does not have that key. Send the request to a node that has it.",
			"本节点没有该密钥，请向持有该密钥的节点提出。")
	case err != nil:
		return nil, refuseWith(code.Timeout, "The region's keys are unavailable. Check the key module or the key folder.",
			"本统筹区的密钥暂不可用，请检查密钥模块或密钥目录。")
	default:
		why := s.keyNeededFor(use, id)
		if why == "" && use == crypto.UseData && !s.isBackupKeyKept(q.Context()) {
			why = neededBackup
		}
		if why != "" {
			s.Audit(q.Context(), "key_destroy_refused", slog.String("key", id), slog.String("reason", why))
			return nil, refusalError{keyNeededProblem(why)}
		}
	}
	return &change{"key_destroy_ordered", id, &ledger.DestroyKey{
		ID: id, Use: string(use), Operator: callerOf(q.Context()).name, Reason: maskReason(in.Reason),
	}, in}, nil
}

// keyNeededProblem refuses the destruction of a key that is still needed.
func keyNeededProblem(why string) *client.Problem {
	text := neededTexts[why]
	return &client.Problem{
		Title: "The key is still in use.", TitleZH: "该密钥仍在使用。", Status: http.StatusConflict,
		Code: string(ledger.CodeKeyNeeded), Detail: why + ": " + text.EN, DetailZH: why + "：" + text.ZH,
	}
}

// neededTexts say what a key is needed for, and what has to be done first.
var neededTexts = map[string]bilingual.Text{
	neededCurrent: {
		EN: "this is the newest key for its purpose on this node. Generate a new key first.",
		ZH: "它是本节点该用途最新的密钥，请先生成新密钥。",
	},
	neededBackup: {
		EN: "a backup target may still need this key. Make the targets available, as gateway status says, and try again.",
		ZH: "备份位置可能仍需要该密钥。请按 gateway status 的提示使各备份位置可用，然后重试。",
	},
	ledger.NeededInForce:  {EN: "the key is active. Rotate it first.", ZH: "该密钥正在生效，请先完成轮换。"},
	ledger.NeededRotation: {EN: "the key is being rotated. Wait until the rotation finishes.", ZH: "该密钥正在轮换，请等待轮换结束。"},
	ledger.NeededPersons: {
		EN: "personal data may still be encrypted with this key. Complete a rotation of the data key first.",
		ZH: "可能仍有人员信息由其加密，请先完成一次数据密钥轮换。",
	},
	ledger.NeededListed: {
		EN: "the directory lists the key as valid. Wait until it expires, or revoke it if it is compromised.",
		ZH: "目录中该密钥仍有效。请待其到期；如已泄露，请先吊销。",
	},
}

func (s *Server) destructionOf(d *ledger.KeyDestruction) admin.Destruction {
	out := admin.Destruction{
		ID: d.ID, Use: d.Use, By: d.Operator, Second: d.Second, Reason: d.Reason, Ordered: d.Ordered,
		Nodes:   []admin.DestructionEnd{},
		Waiting: []string{},
	}
	for _, e := range d.Nodes {
		out.Nodes = append(out.Nodes, admin.DestructionEnd{Node: e.Node, Result: string(e.Result), At: e.At})
	}
	for _, member := range s.Log.Status().Peers {
		if !d.ResultAt(member).IsGone() {
			out.Waiting = append(out.Waiting, member)
		}
	}
	return out
}

// listDestructions lists the destructions that were ordered, and which nodes have carried them out.
func (s *Server) listDestructions(_ http.ResponseWriter, q *http.Request) (any, error) {
	all, err := readView(q.Context(), s, ledger.View.Destructions)
	if err != nil {
		return nil, err
	}
	out := admin.Destructions{Destroyed: []admin.Destruction{}}
	for _, id := range lists.Keys(all) {
		out.Destroyed = append(out.Destroyed, s.destructionOf(all[id]))
	}
	return out, nil
}
