package service

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
)

// checkRoom refuses a new hold while the disks of all nodes are full.
func (s *Service) checkRoom() error {
	if !leader.LacksRoom(s.Log) {
		return nil
	}
	e := s.newRefusal(code.RegionUnreachable)
	e.Region = string(s.Self)
	e.Detail = "The disks of this region's gateway are full. New holds are blocked until its operators free disk " +
		"space. You can still confirm, cancel and refund payments."
	e.DetailZH = "本统筹区网关磁盘已满，操作员腾出空间前不办理新的资金冻结；确认、取消和退费照常。"
	return e
}
