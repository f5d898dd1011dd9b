package node

import (
	"net"

	"datapunk/ext"
	"datapunk/server/auth/authenticate"
	"datapunk/server/extension/exthost"
	"datapunk/server/extension/extscript"
	"datapunk/server/pgwire/connection"
	"datapunk/server/session"
)

// openExtensions gives the engine its extension host.
func (s *service) openExtensions() {
	s.extensions = exthost.New(exthost.Options{DB: s.db, Routed: s.routed, Clock: s.clock, Monitor: monitor{s}, Catalog: s.engine.Catalog,
		Setting: s.configuration.Setting, Log: s.journal.Recent, Logf: s.journal.Printf, Open: s.openBackground, Certificate: s.Certificate,
		OpenClient: s.openForRoute, Memory: s.engine.Memory, SQLPorts: s.sqlPorts(), TrustsLoopback: s.trustsLoopback})
	s.engine.Host, s.sessions.Extensions = s.extensions, s.extensions
	s.migrator = &extscript.Migrator{Catalog: s.engine.Catalog, Host: s.extensions, Clock: s.clock, Follows: s.engine.Follows,
		Repair: s.engine.RepairExtension, Logf: s.journal.Printf}
}

func (n *Node) sqlPorts() (ports []int) {
	for _, l := range n.listeners {
		if address, ok := l.Addr().(*net.TCPAddr); ok {
			ports = append(ports, address.Port)
		}
	}
	return ports
}

// openBackground opens a session for an extension. Like a client's, it is ended and waited for when the store closes.
func (s *service) openBackground(login ext.Login) (exthost.Session, error) {
	opened, err := s.sessions.Track(func() (*session.Session, error) { return s.engine.NewBackground(login) })
	if err != nil {
		return nil, err
	}
	return opened, nil
}

// openForRoute opens a session for ext.Host.ConnectClient.
func (s *service) openForRoute(database string, role ext.Name, application string) (exthost.Session, error) {
	if err := s.fenced(); err != nil {
		return nil, err
	}
	opened, err := s.sessions.Track(func() (*session.Session, error) { return s.engine.NewForRoute(database, role.Name, application) })
	if err != nil {
		return nil, err
	}
	if opened.LoginRole() != role.OID {
		opened.Close()
		return nil, authenticate.Refused("role \"%s\" was dropped or renamed", role.Name)
	}
	return opened, nil
}

// Host returns the node as extensions see it. It fails while the store is not open.
func (n *Node) Host() (ext.Host, error) {
	if err := n.starting(); err != nil {
		return nil, err
	}
	if s := n.service.Load(); s != nil {
		return s.extensions, nil
	}
	return nil, connection.NoLeader()
}
