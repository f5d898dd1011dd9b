// Package seeother marks the HTTP requests that follow a 303 response to its result (RFC 9110, 15.4.4).
package seeother

import "context"

type key struct{}

// Allow is for callers that hand the response to the user, and do not judge a delivery by it.
func Allow(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Allowed reports whether a request's context comes from Allow.
func Allowed(ctx context.Context) bool { return ctx.Value(key{}) != nil }
