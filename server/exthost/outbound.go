package exthost

import (
	"net/http"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/outbound"
	"datapunk/types"
)

// HTTPClient implements ext.Host.
func (h *Host) HTTPClient(role types.OID) (*http.Client, error) {
	shared, err := h.options.Catalog(0)
	if err != nil {
		return nil, err
	}
	needed, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: outbound.Role}).(*desc.Role)
	if !privilege.Superuser(shared, role) && (needed == nil || !privilege.Inherits(shared, role, needed.OID)) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser or have privileges of role %s to call other servers", outbound.Role)
	}
	list, err := outbound.ParseAllowList(knob.OutboundAllow.In(h))
	if err != nil {
		return nil, err
	}
	return outbound.NewClient(list, time.Duration(knob.OutboundTimeout.In(h))*time.Millisecond), nil
}
