// Package logins tests the methods of pg_hba.conf from outside a node. Tests that need real servers and clients run under make logins.
package logins
