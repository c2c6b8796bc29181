// Package service measures what the clients of a run get: outages, latencies and failed requests.
package service
