// Package guest is the plugin's side of the interface in docs/guide/plugins.md. It has content only for GOOS=wasip1, and depends
// only on the standard library. See examples/plugin.
package guest
