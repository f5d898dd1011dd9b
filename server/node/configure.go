package node

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"datapunk/internal/platform"
	"datapunk/server/config"
	"datapunk/server/session"
	"datapunk/server/settings/clusterconf"
	"datapunk/server/settings/guc"
)

// placed are the settings that say where a node is, for which there are options.
var placed = map[string]string{"config_file": "--config", "data_directory": "--data", "listen_addresses": "--listen", "port": "--listen", "unix_socket_directories": "--socket"}

// configure reads the settings and the rules of who may connect, and finds the addresses to listen on.
func configure(o config.Options, shared *clusterconf.Node) (*guc.Configuration, []string, error) {
	for name, flag := range placed {
		if _, given := o.Settings[name]; given {
			return nil, nil, fmt.Errorf("parameter %q cannot be set: give %s instead", name, flag)
		}
	}
	session.DefineSettings()
	c, err := guc.Configure(o.Settings, o.File, o.Data, sqlTime(clockOf(o)))
	if err != nil {
		return nil, nil, err
	}
	ruled := c.Given("hba_file")
	// What PostgreSQL finds by itself, or reads from its configuration too.
	for name, value := range map[string]string{"hba_file": within(o.Data, "pg_hba.conf"), "ident_file": within(o.Data, "pg_ident.conf"), "ssl": "on", "log_timezone": localZone()} {
		if !c.Given(name) {
			c.Fix(name, value)
		}
	}
	shared.Configuration = c
	if err := shared.OpenRules(ruled); err != nil {
		return nil, nil, err
	}
	rules := shared.Rules()
	if rules != nil && !c.Given("unix_socket_permissions") {
		c.Fix("unix_socket_permissions", strconv.Itoa(0o777)) // the rules say who may connect
	}
	_, err = os.Stat(within(o.Data, "FORMAT"))
	addresses, port, err := o.Addresses(rules != nil || err == nil) // an existing database may have a password: see checkExposure
	if err != nil {
		return nil, nil, err
	}
	hosts, _, _ := net.SplitHostPort(o.Listen)
	if o.Local {
		hosts = ""
	}
	for name, value := range map[string]string{"config_file": c.File(), "data_directory": o.Data, "port": port, "unix_socket_directories": o.Socket, "listen_addresses": hosts} {
		c.Fix(name, value)
	}
	return c, addresses, nil
}

// within is a file of the configuration, whose place counts from the data directory.
func within(data, file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(data, file)
}

// Reload reads what may change while the node runs: the files of settings, the rules of who may connect, and the certificate.
func (n *Node) Reload() error {
	n.journal.Printf("received SIGHUP, reloading configuration files")
	n.configuration.Reload(n.journal.Printf)
	n.applyConfiguration()
	if err := n.shared.ReloadRules(); err != nil {
		n.journal.Printf("%v", err)
		n.journal.Printf("pg_hba.conf was not reloaded")
	}
	n.shared.PublishRules()
	err := n.loadCertificates()
	if err != nil {
		n.journal.Printf("%v", err)
		n.journal.Printf("SSL configuration was not reloaded")
	}
	return err
}

// ApplySetting implements admin.Cluster.
func (s *service) ApplySetting(name string) error {
	s.journal.Printf("parameter \"%s\" was reverted", name)
	if s.applyConfiguration(); strings.HasPrefix(name, "ssl") {
		return s.loadCertificates()
	}
	return nil
}

// applyConfiguration reports reloaded settings to the leader, and applies them.
func (n *Node) applyConfiguration() {
	n.reportSettings(n.living)
	n.applySettingsLocally()
}

// applySettingsLocally passes the settings to the parts of the node that keep a copy.
func (n *Node) applySettingsLocally() {
	if s := n.service.Load(); s != nil {
		s.keepHistory()
		s.engine.Results.Configure(n.configuration)
		s.peerCaches.configure(n.configuration)
		s.engine.Governor.Invalidate()
		s.resize(platform.Root())
	}
	o := n.options
	o.Settings = n.configuration.Settings()
	if err := n.configureLogAndClients(o); err != nil {
		n.journal.Printf("%v", err)
	}
	if s := n.service.Load(); s != nil {
		s.extensions.Runner.Refresh()
	}
}
