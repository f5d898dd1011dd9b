package node

import (
	"cmp"
	"log"
	"os"
	"strings"
	"time"

	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/config"
	"datapunk/server/monitor/serverlog"
)

// configureLogAndClients applies the settings of the server log and of connections. The first call creates both.
func (n *Node) configureLogAndClients(o config.Options) error {
	now := given(o.Settings)
	if n.logger == nil {
		n.logger = &serverlog.SystemLogger{Path: cmp.Or(o.Syslog, platform.SystemLogger)}
	}
	format, files, err := serverlog.FromSettings(now, o.Data, n.logger)
	if err != nil {
		return err
	}
	if !n.owns.Load() { // the directory may be another node's
		files = nil
	}
	out := o.Log
	if out == nil {
		out = os.Stderr
	}
	if n.journal == nil {
		n.journal = serverlog.New(format, out, files, os.Getpid(), time.Now)
		n.wireConnections()
	} else {
		n.journal.Change(format, files)
	}
	n.clients.Configure(now)
	n.plaintext.Store(o.Settings["ssl"] == "off")
	return nil
}

// announce logs the node's start or stop, unless the log is stderr, where the command does so.
func (n *Node) announce(text string) {
	if !n.journal.OnStderr() {
		n.journal.Printf("%s", text)
	}
}

// given are the node's settings, which no session changes (setting.Source).
type given map[string]string

func (g given) Setting(name string) string {
	if value, ok := g[strings.ToLower(name)]; ok {
		return value
	}
	return setting.Find(name).Default
}

// storeLog writes the store's errors to the server log.
type storeLog struct{ *serverlog.Journal }

func (storeLog) Infof(string, ...any) {}

func (l storeLog) Errorf(format string, args ...any) {
	if l.Journal == nil {
		log.Printf("storage: "+format, args...)
		return
	}
	l.Printf("storage: "+format, args...)
}

// logf is for the parts that are wired before the server log exists.
func (n *Node) logf(format string, args ...any) { n.journal.Printf(format, args...) }
