package exthost

import (
	"context"
	"net"
	"net/http"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/wait"
	"datapunk/server/web/outbound"
	"datapunk/types"
)

// Timeout implements ext.Host.
func (h *Host) Timeout() time.Duration {
	return time.Duration(setting.OutboundTimeout.In(h)) * time.Millisecond
}

// HTTPClient implements ext.Host.
func (h *Host) HTTPClient(role types.OID) (*http.Client, error) {
	list, _, err := h.allowed(role)
	if err != nil {
		return nil, err
	}
	return outbound.NewClient(list, h.Timeout()), nil
}

// Dial implements ext.Host.
func (h *Host) Dial(ctx context.Context, role types.OID, network, address string) (net.Conn, error) {
	defer wait.Begin(ctx, wait.Remote).End()
	list, superuser, err := h.allowed(role)
	switch {
	case err != nil:
		return nil, err
	case superuser:
		return (&net.Dialer{Timeout: h.Timeout()}).DialContext(ctx, network, address)
	case network != "tcp":
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to connect to a Unix socket")
	}
	return list.Dial(ctx, address, h.Timeout())
}

// allowed returns the allow-list if a role may call other servers.
func (h *Host) allowed(role types.OID) (list outbound.AllowList, superuser bool, err error) {
	if h.options.Isolated {
		return nil, false, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "a copy that is being checked cannot call other servers")
	}
	shared, err := h.options.Catalog.Latest(0)
	if err != nil {
		return nil, false, err
	}
	needed, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: outbound.Role}).(*desc.Role)
	if superuser = privilege.Superuser(shared, role); !superuser && (needed == nil || !privilege.Inherits(shared, role, needed.OID)) {
		return nil, false, pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser or have privileges of role %s to call other servers", outbound.Role)
	}
	list, err = outbound.ParseAllowList(setting.OutboundAllow.In(h))
	return list, superuser, err
}
