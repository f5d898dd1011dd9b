// Package prometheus tests a cluster's metrics, dashboard and alert rules against real monitoring servers: make monitoring.
package prometheus
