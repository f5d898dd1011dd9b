//go:build !linux

package cli

import "context"

func hugePages(context.Context) {}
