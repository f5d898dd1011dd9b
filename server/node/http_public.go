package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"datapunk/internal/clock"
	"datapunk/internal/setting"
	"datapunk/server/node/identity"
	"datapunk/server/web"
	"datapunk/server/web/acmecert"
)

// public is the state of the listener for an application's visitors.
type public struct {
	listeners    []net.Listener
	certificates acmecert.Manager
	domains      parsedSetting[[]string]
}

// listenPublic opens the addresses of datapunk.public_listen.
func (n *Node) listenPublic() error {
	for _, address := range splitList(setting.PublicListen.In(n.configuration)) {
		l, err := n.network.Listen(strings.TrimPrefix(address, "*"))
		if err != nil {
			return fmt.Errorf("could not listen on the HOST:PORT of --public: %w", err)
		}
		n.public.listeners = append(n.public.listeners, l)
	}
	return nil
}

// PublicAddr is the first address of the public listener, for tests that ask for port 0.
func (n *Node) PublicAddr() string { return n.public.listeners[0].Addr().String() }

// publicCertificate falls back on the node's own certificate.
func (n *Node) publicCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	own := n.Certificate() // waits for the start
	if slices.Contains(n.acmeConfig().Domains, strings.ToLower(hello.ServerName)) {
		if c, err := n.public.certificates.Certificate(hello); c != nil || err != nil {
			return c, err
		}
	}
	if own == nil {
		return nil, errors.New("TLS is off")
	}
	return own, nil
}

// site implements web.Options.Site.
func (n *Node) site() string {
	directory, _ := n.checkSite() // datapunk.health has the error
	return directory
}

func (n *Node) checkSite() (string, error) {
	return web.CheckSite(n.pathOf(setting.PublicSite), n.options.Data)
}

func (n *Node) acmeConfig() acmecert.Config {
	c := n.configuration
	domains, _ := n.public.domains.get(setting.ACMEDomains.In(c), acmecert.ParseDomains) // the setting has been validated
	return acmecert.Config{Domains: domains, Directory: setting.ACMEDirectory.In(c), Email: setting.ACMEEmail.In(c), CAFile: n.pathOf(setting.ACMECAFile)}
}

// acmeCell has the keys in the store, so that they are replicated, encrypted and backed up with it.
const acmeCell identity.Cell[acmecert.State] = "acme"

// acmeStore implements acmecert.Store.
type acmeStore struct{ s *service }

func (a acmeStore) Load() (acmecert.State, error) { return acmeCell.Load(a.s.db) }

func (a acmeStore) Update(ctx context.Context, change func(*acmecert.State)) error {
	return acmeCell.Update(ctx, a.s.db, func(state *acmecert.State) error { change(state); return nil })
}

func (a acmeStore) AwaitReplicas(ctx context.Context) error {
	if a.s.Member() == nil {
		return nil
	}
	return clock.Sleep(ctx, a.s.clock, 3*acmecert.RefreshInterval)
}

// startCertificates keeps the public listener's certificates current, and on the leader renews them.
func (s *service) startCertificates(ctx context.Context) {
	if len(s.public.listeners) == 0 && len(s.acmeConfig().Domains) == 0 {
		return
	}
	manager, store := &s.public.certificates, acmeStore{s}
	_ = manager.Refresh(store) // before the first handshake; the loop tries again
	s.work.Go(func() {
		for clock.Sleep(ctx, s.clock, acmecert.RefreshInterval) == nil {
			if config := s.acmeConfig(); len(config.Domains) > 0 && manager.Refresh(store) == nil && !s.engine.Follows() && !s.IsStandby() && s.fenced() == nil {
				manager.Renew(ctx, config, store, s.clock, s.journal.Printf)
			}
		}
	})
}
