package web

import (
	"context"
	"net/http"
	"strconv"
)

// Local implements ext.Gate. Its requests count as admitted, like those that a follower has forwarded.
func (g *gate) Local() http.Handler {
	routes := g.server.routes
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set(addressHeader, r.RemoteAddr)
		r.Header.Set(tlsHeader, strconv.FormatBool(r.TLS != nil))
		routes.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), forwardedKey{}, true)))
	})
}
