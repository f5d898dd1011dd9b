// Package socket reads and writes connections that carry many small messages, at less cost than package net.
package socket
