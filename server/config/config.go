// Package config parses a node's command-line flags into one validated struct of options.
package config

import (
	"errors"
	"io"
	"os"
	"strings"

	"datapunk/internal/clock"
	"datapunk/internal/crypt"
	"datapunk/internal/maputil"
	"datapunk/internal/network"
	"datapunk/kv/disk"
)

// Options are a node's startup options.
type Options struct {
	Data   string // directory
	File   string // the configuration file; "" means postgresql.conf in the data directory, if it exists
	Listen string // HOST:PORT; several hosts are separated by commas
	Local  bool   // accept only Unix socket connections; the port is part of the socket's name
	Socket string // directory of the unix socket, or several with commas; "" for none
	Cache  int64  // bytes of block cache, 0: the default
	Memory int64  // bytes that statements may use together, 0: half of the machine's

	// SpillRows, if not 0, forces operators to spill after that many rows. It is for tests.
	SpillRows int
	// Segments builds column segments for every table at once, whatever its size.
	Segments bool
	// ScanParts, if not 0, forces parallel work to be split into that many parts.
	ScanParts int

	// Settings has values by name, in the syntax of SET. It may include settings that can change only at startup.
	Settings map[string]string

	// Log is where the server's log goes, if it is not collected in files; nil: stderr.
	Log io.Writer
	// Syslog is the socket of the system's logger, for log_destination = syslog; "": platform.SystemLogger.
	Syslog string

	// Password is the superuser's password. If it is set, every TCP connection must authenticate.
	Password string
	// Join is a comma-separated list of nodes of a cluster, which a new directory joins with Token.
	Join, Token string
	// NoCreate makes the start fail if the directory has no database and joins no cluster.
	NoCreate bool
	// Locale is the locale of a new directory's databases, such as en_US.UTF-8. With "" they sort by code point. LocaleProvider
	// is libc, the default, or icu.
	Locale, LocaleProvider string
	// TLSCert and TLSKey replace the certificate in the data directory.
	TLSCert, TLSKey string
	// Encryption names the master key. With it the directory is encrypted, and an unencrypted one is converted.
	Encryption crypt.Source

	// Clock, Network and FS replace the machine's in tests; nil is the machine's.
	//
	// Clock gives SQL's current time and commit timestamps, and schedules jobs, elections and background work. Deadlines of sockets
	// and contexts follow the time package, which testing/synctest controls.
	Clock clock.Clock
	// Network has the node's TCP listeners and its links to other members. Connections to other servers do not use it.
	Network network.Network
	// FS has the sstables and the WAL of all stores, and measures their free space. It must wrap vfs.Default, since
	// backups and Raft snapshots read these files by path.
	FS disk.FS
}

// Defaults returns the options that apply without flags.
func Defaults() Options {
	return Options{Data: "./datapunk-data", Listen: "localhost:5432", Socket: "/tmp"}
}

// Set takes a setting as name=value.
func (o *Options) Set(text string) error {
	name, value, ok := strings.Cut(text, "=")
	if !ok {
		return errors.New("it wants NAME=VALUE")
	}
	maputil.Put(&o.Settings, strings.ReplaceAll(strings.TrimSpace(name), "-", "_"), value)
	return nil
}

// ReadPassword takes the password from a file, or else from the environment.
func (o *Options) ReadPassword(file, environment string) error {
	if file == "" {
		o.Password = environment
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if o.Password = strings.TrimRight(string(text), "\r\n"); o.Password == "" {
		return errors.New("the password file " + file + " is empty")
	}
	return nil
}
