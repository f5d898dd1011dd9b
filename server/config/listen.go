package config

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// Complete fills in the node's data directory, addresses and sockets from the settings on the command line or in the
// configuration file. said has the options that flags have already set.
func (o *Options) Complete(said map[string]bool) error {
	take := func(name string) (string, bool) {
		value, ok := o.Settings[name]
		delete(o.Settings, name)
		return value, ok
	}
	if file, ok := take("config_file"); ok && !said["config"] {
		o.File = file
	}
	if o.File != "" {
		if _, err := os.Stat(o.File); err != nil {
			return fmt.Errorf("could not access the server configuration file \"%s\": %w", o.File, errors.Unwrap(err))
		}
	}
	directory, given := take("data_directory")
	if given && !said["data"] {
		o.Data = directory
	}
	path := o.File
	if path == "" {
		path = filepath.Join(o.Data, MainFile)
	}
	entries, err := ReadFile(path)
	if err != nil {
		return err
	}
	filed := map[string]string{}
	for _, e := range entries {
		filed[strings.ToLower(e.Name)] = e.Value
	}
	find := func(name, flag string, into *string) {
		value, ok := take(name)
		if !ok {
			value, ok = filed[name]
		}
		if ok && !said[flag] {
			*into = value
		}
	}
	if !given && o.File != "" {
		find("data_directory", "data", &o.Data)
	}
	find("unix_socket_directories", "socket", &o.Socket)
	hosts, port, err := net.SplitHostPort(o.Listen)
	if err != nil {
		return errors.New("--listen wants HOST:PORT, not " + o.Listen)
	}
	find("listen_addresses", "listen", &hosts)
	find("port", "listen", &port)
	o.Local = strings.TrimSpace(hosts) == "" && !said["listen"]
	o.Listen = net.JoinHostPort(hosts, port)
	return nil
}

// Addresses returns the addresses to listen on. localhost means both IPv4 and IPv6, and * means all interfaces. An address
// beyond loopback requires authentication; guarded says that rules for it exist.
func (o *Options) Addresses(guarded bool) (list []string, port string, err error) {
	hosts, port, err := net.SplitHostPort(o.Listen)
	if err != nil {
		return nil, "", errors.New("--listen wants HOST:PORT, not " + o.Listen)
	}
	if o.Local {
		return nil, port, nil
	}
	for host := range strings.SplitSeq(hosts, ",") {
		host = strings.TrimSpace(host)
		if strings.EqualFold(host, "localhost") {
			list = append(list, "127.0.0.1:"+port, "[::1]:"+port)
			continue
		}
		if host == "*" {
			host = ""
		}
		if ip := net.ParseIP(host); !guarded && o.Password == "" && (ip == nil || !ip.IsLoopback()) {
			return nil, "", errors.New("listening beyond loopback needs a password: set DATAPUNK_PASSWORD or --password-file, write a pg_hba.conf, or use localhost")
		}
		list = append(list, net.JoinHostPort(host, port))
	}
	return list, port, nil
}

// Sockets returns the directories of the Unix sockets.
func (o *Options) Sockets() (list []string) {
	for dir := range strings.SplitSeq(o.Socket, ",") {
		if dir = strings.TrimSpace(dir); dir != "" {
			list = append(list, dir)
		}
	}
	return list
}
