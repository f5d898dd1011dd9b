package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"datapunk/feature/scale/scaling"
)

// loadOrder, followed by a duration, asks a follower for its load over the link for query fragments. Unlike member.AskAll, that works
// while another node is down.
const loadOrder = "load "

// Loads implements scaling.Monitor.
func (m monitor) Loads(ctx context.Context, window time.Duration) ([]scaling.Load, error) {
	own, err := scaling.Measure(ctx, m.s.extensions, m.s.Cores(), window)
	if err != nil {
		return nil, err
	}
	loads, member := []scaling.Load{own}, m.s.Member()
	if member == nil {
		return loads, nil
	}
	for _, n := range member.Report(ctx).Nodes {
		if n.ID == member.ID() || n.State == "dead" || n.State == "drained" {
			continue
		}
		if load, failure := m.s.askLoad(ctx, n.ID, window); failure != nil {
			err = fmt.Errorf("node %d: %w", n.ID, failure)
		} else {
			loads = append(loads, load)
		}
	}
	return loads, err
}

func (s *service) askLoad(ctx context.Context, id uint64, window time.Duration) (load scaling.Load, err error) {
	if !slices.Contains(s.Member().Helpers(), id) {
		return load, errors.New("it is not ready, or runs another version")
	}
	ctx, closeLink := context.WithCancel(ctx)
	defer closeLink()
	answer, _, err := s.Member().Share(ctx, id, []byte(loadOrder+window.String()))
	if err != nil {
		return load, err
	}
	err = json.NewDecoder(answer).Decode(&load)
	if _, ok := errors.AsType[*json.SyntaxError](err); ok { // it has refused the order as a malformed fragment
		err = errors.New("it runs an older version")
	}
	return load, err
}

func (s *service) answerLoad(ctx context.Context, duration string, w io.Writer) error {
	window, err := time.ParseDuration(duration)
	if err != nil {
		return err
	}
	load, err := scaling.Measure(ctx, s.extensions, s.Cores(), window)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(load)
}
