package kv

import "context"

type rewritesForbidden struct{}

// ForbidRewrites returns a context under which DB.Vacuum deletes garbage version by version. Otherwise it replaces a span
// that has much of it by a copy of the surviving versions.
func ForbidRewrites(ctx context.Context) context.Context {
	return context.WithValue(ctx, rewritesForbidden{}, true)
}

// RewritesForbidden reports whether a context derives from ForbidRewrites.
func RewritesForbidden(ctx context.Context) bool { return ctx.Value(rewritesForbidden{}) != nil }
