// Package ratelimit limits how often a log message is written. It reads no clock, so the
// deterministic core and the server both use it. It is an implementation package and no API: its
// names can change in any release.
//
// A Limiter allows a burst of messages, and then one per interval. Of the messages in between it
// keeps the latest and counts the others, so that the log always ends with the current state:
//
//	!!!!!!!!!!!!!!!!!!!!····························!···········!
//	└───── burst ──────┘    suppressed              └ the latest one, with their count
package ratelimit
