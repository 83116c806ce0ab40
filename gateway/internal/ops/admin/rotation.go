package admin

// This file has the operators' calls about the rotation of the keys that protect data at rest. Package rotate does the
// work.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	rotationMax  = 4 << 10 // bytes of an order
	orderedByMax = 64      // bytes of an operator's name
)

// orderRotation reads an order about the rotation, and carries it out in the name of the caller.
func (s *Server) orderRotation(
	w http.ResponseWriter, r *http.Request, order func(ctx context.Context, use ledger.KeyUse, by string) error,
) (any, error) {
	var o admin.RotationOrder
	err := decodeBody(w, r, rotationMax, &o)
	by := cmp.Or(callerOf(r.Context()).name, o.Operator)
	if err == nil && (by == "" || len(o.Operator) > orderedByMax) {
		err = errors.New("the field operator must be 1 to 64 bytes long")
	}
	if err != nil {
		return nil, refuseRotation(http.StatusBadRequest, "invalid_request", err, "请求格式不正确")
	}
	return s.answerRotation(r, order(r.Context(), ledger.KeyUse(o.Use), by))
}

var errDevices = errors.New("not every node could use a new key")

// startRotation begins a rotation.
func (s *Server) startRotation(w http.ResponseWriter, r *http.Request) (any, error) {
	return s.orderRotation(w, r, func(ctx context.Context, use ledger.KeyUse, by string) error {
		if err := s.Upkeep.AwaitDevices(ctx); err != nil {
			return fmt.Errorf("%w: %w", errDevices, err)
		}
		return s.Rotator.Start(ctx, use, by)
	})
}

// cancelRotation cancels a rotation that is still being prepared.
func (s *Server) cancelRotation(w http.ResponseWriter, r *http.Request) (any, error) {
	return s.orderRotation(w, r, func(ctx context.Context, _ ledger.KeyUse, by string) error {
		return s.Rotator.Cancel(ctx, by)
	})
}

// showRotation returns the progress of the rotation.
func (s *Server) showRotation(_ http.ResponseWriter, r *http.Request) (any, error) {
	return s.answerRotation(r, nil)
}

func (s *Server) answerRotation(r *http.Request, err error) (any, error) {
	var p admin.KeysAtRest
	if err == nil {
		p, err = s.Rotator.Progress(r.Context())
	}
	switch {
	case err == nil:
		return p, nil
	case errors.Is(err, rotate.ErrUse):
		return nil, refuseRotation(http.StatusBadRequest, "invalid_request", err, "密钥用途应为 token、data 或 evidence")
	case errors.Is(err, rotate.ErrUnderWay):
		return nil, refuseRotation(http.StatusConflict, "rotation_under_way", err, "已有密钥轮换正在进行")
	case errors.Is(err, errDevices):
		english, chinese, _ := strings.Cut(err.Error(), " / ")
		return nil, refuseRotation(http.StatusConflict, "key_store", errors.New(english), "并非所有节点都能使用新密钥："+chinese)
	case errors.Is(err, rotate.ErrNone):
		return nil, refuseRotation(http.StatusConflict, "no_rotation", err, "没有处于准备阶段的密钥轮换")
	case errors.Is(err, consensus.ErrNoLeader), errors.Is(err, consensus.ErrUnknown):
		return nil, refuseRotation(http.StatusServiceUnavailable, "no_leader", err, "暂无主节点，请稍后重试")
	default:
		return nil, refuseRotation(http.StatusServiceUnavailable, "key_store", err, "密钥库不可用")
	}
}

func refuseRotation(status int, code string, why error, whyZH string) error {
	return refusalError{&client.Problem{
		Title: "The key rotation request was rejected.", TitleZH: "密钥轮换请求被拒绝。", Status: status, Code: code,
		Detail: why.Error(), DetailZH: whyZH, Retryable: status == http.StatusServiceUnavailable,
	}}
}
