package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"datapunk/server/config"
	"datapunk/server/node"
)

// nodeSignals are the signals of a node. Reloads have a channel of their own, so that one can wait there while the node starts, and
// never displaces a request to stop.
type nodeSignals struct{ stop, reload chan os.Signal }

func catchSignals() nodeSignals {
	s := nodeSignals{make(chan os.Signal, 1), make(chan os.Signal, 1)}
	signal.Notify(s.stop, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT)
	signal.Notify(s.reload, syscall.SIGHUP)
	// Go exits if the reader of standard error has gone, unless SIGPIPE is caught. Ignoring it would be inherited by COPY's programs.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	return s
}

// startGrace is how long a request to stop waits for the start to finish. Recovery and joining can be abandoned at any point.
const startGrace = 5 * time.Second

// startNode starts a node. If it is told to stop meanwhile, it stops the node and returns nil.
func (s nodeSignals) startNode(ctx context.Context, options config.Options, activation node.Activation) (*node.Node, error) {
	var n *node.Node
	started := make(chan error, 1)
	go func() {
		var err error
		n, err = node.StartActivated(ctx, options, activation)
		started <- err
	}()
	select {
	case err := <-started:
		return n, err
	case received := <-s.stop:
		if received == syscall.SIGQUIT {
			os.Exit(1)
		}
	}
	select {
	case err := <-started:
		if err != nil {
			return nil, err
		}
		return nil, stop(n)
	case <-s.stop:
	case <-time.After(startGrace):
	}
	return nil, errors.New("stopped before startup was complete; nothing that was committed is lost")
}
