package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"datapunk/cmd/shell"
	"datapunk/internal/platform"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/standby"
	"datapunk/server/config"
	"datapunk/server/node"
)

// privateNode is the node of sql --data. It runs in the shell's process, and has no listener.
type privateNode struct {
	config.Options
	logFile string
}

// privateTarget overrides the PG* variables that concern a server.
const privateTarget = "host=/ port=5432 user=postgres dbname=postgres sslmode=disable channel_binding=disable require_auth=none target_session_attrs=any"

func (p *privateNode) flags(flags *flag.FlagSet) {
	flags.Func("data", "open this data `directory` without a server; it is created if it is new", nonEmpty(&p.Data))
	flags.StringVar(&p.File, "config", "", "with --data: the `file` of settings")
	flags.Func("setting", "with --data: a server setting (`name=value`); may be repeated", p.Set)
	flags.StringVar(&p.logFile, "server-log", "", "with --data: append the server log to this `file`")
	keyFlags(flags, &p.Encryption)
}

// check refuses a directory that needs a server, or whose server could not read the new files.
func (p *privateNode) check() error {
	const remedy = "run datapunk start on it, and datapunk sql without --data"
	release, err := store.LockShared(p.Data)
	if errors.Is(err, kv.ErrInUse) {
		return fmt.Errorf("%s is in use by a server or another shell\n  To connect to a server, leave out --data, and give its port with -p", p.Data)
	} else if err != nil {
		return err
	}
	release()
	switch info, err := os.Stat(filepath.Join(p.Data, "FORMAT")); {
	case member.Is(p.Data):
		return fmt.Errorf("%s belongs to a cluster: %s", p.Data, remedy)
	case standby.Is(p.Data):
		return fmt.Errorf("%s is a standby: %s", p.Data, remedy)
	case err == nil && platform.Owner(info) != os.Geteuid():
		return fmt.Errorf("%s belongs to another user, who could not read the new files: run the command as that user", p.Data)
	}
	return nil
}

func (p *privateNode) start(ctx context.Context) (*node.Node, error) {
	p.Listen = config.Defaults().Listen
	if err := cmp.Or(p.check(), p.Complete(map[string]bool{"data": true, "listen": true, "socket": true})); err != nil {
		return nil, err
	}
	for _, setting := range []string{"datapunk.http=off", "datapunk.nbd_listen=", "external_pid_file="} {
		_ = p.Set(setting) // well-formed
	}
	p.Local = true
	setProcessors(runtime.GOMAXPROCS(0))
	n, err := node.StartActivated(ctx, p.Options, node.Activation{KeepArchive: true})
	return n, node.WithRemedy(err, p.Data)
}

func (p *privateNode) run(ctx context.Context, s *shell.Shell) error {
	if p.Log = (essentialLog{}); p.logFile != "" {
		file, err := os.OpenFile(p.logFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		defer file.Close()
		p.Log = file
	}
	ballast := platform.Ballast(ballastBytes)
	defer runtime.KeepAlive(ballast)
	n, err := p.start(context.WithoutCancel(ctx))
	if err != nil {
		return err
	}
	setHeapLimit(n.Heap())
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case err := <-n.Failed():
			cancel(node.WithRemedy(err, p.Data))
		case <-ctx.Done():
		}
	}()
	s.Defaults, s.Dial = privateTarget, n.Dial
	return errors.Join(s.Run(ctx), stop(n))
}

// essentialLog shows the server's audit records and archive failures. The rest would repeat the shell's messages.
type essentialLog struct{}

func (essentialLog) Write(entry []byte) (int, error) {
	for _, text := range []string{"AUDIT: ", "archiving failed", "archived after the next start", "writes to the archive", "archive begins anew"} {
		if bytes.Contains(entry, []byte(text)) {
			return os.Stderr.Write(entry)
		}
	}
	return len(entry), nil
}
