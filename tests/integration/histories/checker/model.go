package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// state is a read-write lock as it would be on one machine.
type state struct {
	holders int
	writing bool
	// The fencing tokens of the last writer, and of the last holder of any kind.
	written, latest uint64
}

// admits says whether the holders allow the event.
func (s state) admits(e event) bool {
	switch e.kind {
	case "write":
		return s.holders == 0 && 0 <= e.slot && e.slot < e.slots
	case "read":
		return !s.writing
	case "open":
		return s.writing
	case "downgrade":
		return !s.writing && s.holders > 0
	}
	return s.holders > 0
}

// count takes the token of a grant, and says whether it is large enough. Only readers may share one.
func (s *state) count(e event) bool {
	grows := e.token > s.written && e.token >= s.latest
	if e.kind == "write" {
		grows = e.token > s.latest
		s.written = e.token
	}
	s.latest = e.token
	return grows
}

func lockModel(withTokens bool) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(before, input, _ any) (bool, any) {
			s, e := before.(state), input.(event)
			if !s.admits(e) || withTokens && e.kind != "end" && e.kind != "open" && !s.count(e) {
				return false, before
			}
			if e.acquires() {
				s.holders++
			}
			if e.kind == "end" || e.unused {
				s.holders--
			}
			s.writing = e.kind == "write" && !e.unused
			return true, s
		},
		DescribeOperation: func(input, _ any) string {
			return fmt.Sprintf("%s %d", input.(event).kind, input.(event).token)
		},
		DescribeState: func(s any) string { return fmt.Sprintf("%+v", s) },
	}
}
