package service

// This file resolves the region codes that platforms send.

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

// ResolveRegion returns the code of the member that a code or an alias refers to. An error names field.
func (s *Service) ResolveRegion(region, field string) (string, error) {
	in := s.Ledger.InForce()
	member := in.ResolveRegion(region)
	switch {
	case !s.Member(member):
		return "", code.Refuse(code.InvalidRegion, field)
	case member != region && in.Format < ledger.FormatWallet:
		return "", code.RefuseWith(code.NotSupported, field,
			"This code is an alias of "+member+". Aliases are accepted after all nodes of this region have been upgraded "+
				"to data format 7. Until then, send "+member+".",
			"该代码是 "+member+" 的别名。本统筹区所有节点升级到数据格式 7 后才接受别名，在此之前请填写 "+member+"。")
	}
	return member, nil
}
